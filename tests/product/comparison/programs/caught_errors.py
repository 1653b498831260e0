"""Caught errors, and the end of a transaction on the driver's connection."""

from contextlib import suppress

import sqlalchemy as sa

from .registry import expect
from .tables import User


@expect("a", case=("alone", False))
@expect("a", case=("nested", True))
async def optional_service_is_refused(app, session, case):
    """The service swallows a database error, so its next statement fails."""

    async def optional():
        with suppress(Exception):
            async with app.service(session, app.factory) as b:
                with suppress(sa.exc.IntegrityError):
                    await b.execute(sa.insert(User).values(id=1))
                await b.get(User, 1)

    if not case:
        await optional()
    async with app.get_db(session) as a:
        if case:
            await optional()
        app.add(a, "a")


@expect("a", "b", case=("rollback", "rollback"), variants="consume")
@expect("a", "b", case=("commit", "commit"), variants="consume")
async def driver_ends_the_transaction(app, session, case):
    def end(session):
        getattr(session.connection().connection, case)()

    app.add(session, "a")
    await session.flush()
    await session.run_sync(end)
    app.add(session, "b")


@expect("a", "b")
async def caught_error_in_a_savepoint(app, session):
    app.add(session, "a")
    with suppress(sa.exc.IntegrityError):
        async with session.begin_nested():
            await session.execute(sa.insert(User).values(id=1))
    await session.get(User, 1)
    app.add(session, "b")
