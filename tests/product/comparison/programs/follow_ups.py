"""Events that a service queues in `info`. Each must be sent once, although the first attempt fails."""

from contextlib import suppress

import sqlalchemy as sa
from sqlalchemy.orm import Session

from .application import IS_ASYNC, Rejected
from .registry import SQLITE, expect


def queue(session, *events):
    session.info.setdefault("events", []).extend(events)


def listen(app, name, listener):
    if IS_ASYNC and "sync_session_class" not in app.factory.kw:
        app.factory.configure(sync_session_class=type("OwnSession", (Session,), {}))
    sa.event.listen(app.factory.kw["sync_session_class"] if IS_ASYNC else app.factory, name, listener)


async def deliver_with_a_retry(app, handler):
    async def fail(session):
        await handler(session)
        raise Rejected

    with suppress(Rejected):
        await app.deliver(fail)
    await app.deliver(handler)


route = {"is_route": True, "dialects": SQLITE}


@expect("a", "b", "c", "nested", case=("sends", False), **route)
@expect("a", "b", "c", "nested", case=("hands_over", True), **route)
async def commit_listener(app, case):
    sent = []

    def send_events(session):
        events = session.info.pop("events", [])
        if case and (outer := session.info.get("inboxgen_outer")):
            queue(outer, *events)
        else:
            sent.extend(events)

    send_events.allowed_in_services = case
    listen(app, "after_commit", send_events)
    listen(app, "after_rollback", lambda session: session.info.pop("events", None))

    async def handler(session):
        async with app.service(session, app.factory) as a:
            for name, end in [("a", a.commit), ("undone", a.rollback), ("b", a.commit)]:
                app.add(a, name)
                queue(a, name)
                await end()
        async with app.get_db(session) as c:
            app.add(c, "c")
            queue(c, "c")
            async with app.get_db(c) as nested:
                app.add(nested, "nested")
                queue(nested, "nested")
        async with app.get_db(session):
            pass  # Its listener looks for events, which only the outer session has.

    await deliver_with_a_retry(app, handler)
    assert sent == ["a", "b", "c", "nested"], sent


@expect("a", case=("left", False), **route)
@expect("a", case=("moved", True), **route)
async def route_drains_events(app, case):
    infos = []

    async def handler(session):
        infos.append(session.info)
        async with app.service(session, app.factory) as a:
            app.add(a, "a")
            queue(a, "a")
            await a.commit()
            if case:
                queue(session, *a.info.pop("events", []))

    await deliver_with_a_retry(app, handler)
    assert infos[-1].get("events") == ["a"]
