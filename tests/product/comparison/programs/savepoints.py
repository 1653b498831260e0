"""Services inside the handler's savepoint."""

from contextlib import suppress

from .application import Rejected
from .registry import expect
from .services import read_nested_write_close
from .tables import User


async def fail_after_nested_commit(app, session):
    async with app.get_db(session) as a:
        await a.get(User, 1)
        async with app.get_db(session) as b:
            app.add(b, "b")
        raise Rejected


@expect("failed", case=("first_service", False))
@expect("earlier", "failed", case=("later_service", True))
async def optional_work_in_a_savepoint(app, session, case):
    if case:
        async with app.get_db(session) as earlier:
            app.add(earlier, "earlier")
    try:
        async with session.begin_nested():
            await fail_after_nested_commit(app, session)
    except Rejected:
        app.add(session, "failed")


@expect("earlier", "b", case=("of_the_session", False))
@expect("earlier", "b", case=("of_the_connection", True))
async def loss_in_a_released_savepoint(app, session, case):
    async with app.get_db(session) as earlier:
        app.add(earlier, "earlier")
    async with (await session.connection() if case else session).begin_nested():
        with suppress(Exception):
            await read_nested_write_close(app, session)


@expect("b")
async def loss_before_a_rolled_back_savepoint(app, session):
    with suppress(Exception):
        await read_nested_write_close(app, session)
    with suppress(Exception):
        async with session.begin_nested(), app.get_db(session) as a:
            await a.get(User, 1)
            raise Rejected


@expect("b", "c")
async def loss_after_a_released_savepoint(app, session):
    async with app.service(session, app.factory) as a:
        async with session.begin_nested(), app.get_db(session) as b:
            app.add(b, "b")
        await a.get(User, 1)
        async with app.get_db(session) as c:
            app.add(c, "c")
        await a.close()
