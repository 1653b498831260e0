"""Tasks that outlive their delivery or service."""

import asyncio
from contextlib import asynccontextmanager, suppress
from functools import partial

from .application import REQUEST_ID, WAIT_SECONDS
from .nested_scoped_services import record_payment
from .registry import PG, expect


class Background:
    """A task that runs one step whenever the program says so, in the starter's context."""

    def start(self):
        self.steps = asyncio.Queue()
        self.task = asyncio.create_task(self._work())

    async def run(self, step):
        result = asyncio.get_running_loop().create_future()
        self.steps.put_nowait((step, result))
        await asyncio.wait_for(result, WAIT_SECONDS)

    async def _work(self):
        while True:
            step, result = await self.steps.get()
            try:
                if asyncio.iscoroutine(value := step()):
                    await value
                result.set_result(None)
            except Exception as error:
                result.set_exception(error)


@asynccontextmanager
async def after_delivery(app, starter="handler"):
    """Deliver a payment, and yield the task that its handler or a service has started."""
    task = Background()

    async def handler(session):
        app.add(session, "payment")
        if starter == "handler":
            task.start()
        else:
            async with app.service(session, app.scoped):
                task.start()

    await app.deliver(handler, sessions=app.factory if starter == "service_of_plain_session" else None)
    try:
        yield task
    finally:
        with suppress(Exception):
            await task.run(app.scoped.remove)
        task.task.cancel()


late = partial(expect, scopes=("default", "request"), is_route=True, dialects=PG)


@late("payment", "receipt", case=("handler", "handler"))
@late("payment", "receipt", case=("service", "service"))
@late("payment", "receipt", case=("service_of_plain_session", "service_of_plain_session"))
async def late_task_and_the_requests_cleanup(app, case):
    async with after_delivery(app, case) as task:
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await app.scoped.remove()
        await task.run(app.scoped.commit)


@late("payment", "receipt", "next", scopes=["constant"], variants="consume")
async def late_task_during_the_next_delivery(app):
    async def handler(session):
        app.add(session, "next")
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await task.run(app.scoped.commit)

    async with after_delivery(app) as task:
        await app.deliver(handler, "-next")


@late("payment", "receipt", "next", scopes=["constant"], variants="consume")
async def late_task_before_the_next_delivery(app):
    async def handler(session):
        app.add(session, "next")

    async with after_delivery(app) as task:
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await task.run(app.scoped.flush)
        await app.deliver(handler, "-next")
        await task.run(app.scoped.commit)


@late("payment", "receipt", "b")
async def late_task_opens_a_service(app):
    async with after_delivery(app) as task:
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await task.run(lambda: record_payment(app))
        await task.run(app.scoped.commit)


@late("payment", "receipt", "b", scopes=["request"], variants="standalone.consume")
async def late_task_next_to_an_inbox_with_the_runtime(app):
    app.service = app.packages["runtime.claim.async"].service_session
    async with app.factory() as session, app.service(session, app.scoped):
        pass  # That inbox is the first to replace the scoped session's registry.
    async with after_delivery(app) as task:
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await task.run(lambda: record_payment(app))
        await app.scoped.remove()
        await task.run(app.scoped.commit)


@late("payment", "receipt", scopes=["request"])
async def late_task_leaves_the_commit_to_the_request(app):
    """This needs the opposite of `late_task_and_the_requests_cleanup`."""
    async with after_delivery(app) as task:
        await task.run(lambda: app.add(app.scoped, "receipt"))
        await app.scoped.commit()


@late("payment", "receipt", case=("own_session", False))
@late("payment", "receipt", case=("own_scope", True))
async def independent_late_task(app, case):
    """The manual recommends this."""
    async with after_delivery(app) as task:
        if case:
            await task.run(lambda: REQUEST_ID.set(object()))
        session = app.scoped if case else app.factory()
        await task.run(lambda: app.add(session, "receipt"))
        await app.scoped.remove()
        await task.run(session.commit)


@expect("a", scopes=["request"])
async def task_outlives_only_its_service(app, session):
    task = Background()
    async with app.service(app.scoped):
        task.start()
    await task.run(lambda: app.add(app.scoped, "a"))
    task.task.cancel()
