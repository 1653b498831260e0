"""Threads that inherit a delivery's context."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context

from .application import SCOPES, WAIT_SECONDS
from .registry import PG, expect
from .tables import User


@expect("audit", scopes=["default"], is_route=True, dialects=PG)
def services_share_a_thread_pool(app):
    is_waiting, may_finish, has_added, has_ended = (threading.Event() for _ in range(4))
    jobs = []

    def look_up():
        with app.scoped() as db:
            db.get(User, 1)

    def audit():
        app.add(app.scoped, "audit")
        has_added.set()
        has_ended.wait(WAIT_SECONDS)
        app.scoped.commit()

    def first(session):
        with app.service(app.scoped):
            pool.submit(copy_context().run, look_up).result()
            is_waiting.set()
            may_finish.wait(WAIT_SECONDS)

    def second(session):
        with app.service(app.scoped):
            pool.submit(copy_context().run, look_up).result()
            jobs.append(pool.submit(look_up))  # Any other code could have submitted this.
            jobs.append(pool.submit(copy_context().run, audit))
            has_added.wait(WAIT_SECONDS)

    with ThreadPoolExecutor(1) as pool, ThreadPoolExecutor(1) as worker:
        jobs.append(worker.submit(app.deliver, first, "-first"))
        is_waiting.wait(WAIT_SECONDS)
        try:
            app.deliver(second)
        finally:
            has_ended.set()
            may_finish.set()
        for job in jobs:
            job.result()


@expect("payment", "receipt", scopes=SCOPES, is_route=True, variants="consume")
def thread_outlives_delivery(app):
    contexts = []

    def handler(session):
        app.add(session, "payment")
        contexts.append(copy_context())

    app.deliver(handler)
    with ThreadPoolExecutor(1) as pool:
        pool.submit(contexts[0].run, app.add, app.scoped, "receipt").result()
        app.scoped.remove()  # The middleware cleans up after the request.
        pool.submit(contexts[0].run, app.scoped.commit).result()
