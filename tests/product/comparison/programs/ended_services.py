"""A service's session that is used again after its block."""

import sqlalchemy as sa

from .registry import expect
from .tables import Effect


@expect("a", "b", scopes=(None, "default"))
async def ended_service_hides_the_outer_session(app, session):
    async with app.service(app.scoped or session, app.scoped or app.factory) as session:
        app.add(session, "a")
        await session.commit()
    await session.execute(sa.insert(Effect).values(run=app.run, name="b"))


@expect("a", "b", case=("flushed", "flush"))
@expect("a", "b", case=("committed", "commit"))
async def ended_service_is_called_again(app, session, case):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
    app.add(a, "b")
    await getattr(a, case)()


@expect("a", "b")
async def ended_service_keeps_an_unflushed_object(app, session):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
    session.info["repository"] = a  # Otherwise, the outcome would depend on the garbage collector.
    app.add(a, "b")


@expect("a", "b", "c")
async def ended_service_reopens_around_an_outer_commit(app, session):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
    async with app.service(session, lambda: a):
        app.add(a, "b")
        await a.flush()
        await session.commit()
        app.add(a, "c")
