"""Services that run one after another, or inside each other."""

import sqlalchemy as sa

from .application import Rejected
from .registry import expect
from .tables import User


@expect("a")
async def plain(app, session):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
        await a.commit()


@expect("a", "b", "c")
async def sequential_blocks(app, session):
    for name in "abc":
        async with app.get_db(session) as db:
            await db.get(User, 1)
            app.add(db, name)


@expect("a")
async def commit_reload_close(app, session):
    async with app.service(session, app.factory) as a:
        effect = app.add(a, "a")
        await a.commit()
        await a.refresh(effect)
        await a.close()


@expect("b")
async def read_nested_write_commit(app, session):
    async with app.get_db(session) as a:
        await a.get(User, 1)
        async with app.get_db(session) as b:
            app.add(b, "b")


@expect("b")
async def read_nested_write_close(app, session):
    async with app.service(session, app.factory) as a:
        await a.get(User, 1)
        async with app.get_db(session) as b:
            app.add(b, "b")
        await a.close()


@expect("a", "b")
async def commit_reload_nested_write_close(app, session):
    async with app.service(session, app.factory) as a:
        effect = app.add(a, "a")
        await a.commit()
        await a.refresh(effect)
        async with app.get_db(session) as b:
            app.add(b, "b")
        await a.close()


@expect("failed")
async def caught_failure_after_nested_commit(app, session):
    try:
        async with app.get_db(session) as a:
            app.add(a, "a")
            await a.flush()
            async with app.get_db(session) as b:
                app.add(b, "b")
            raise Rejected
    except Rejected:
        app.add(session, "failed")


@expect("a", "after")
async def services_savepoint_around_another_service(app, session):
    async with app.get_db(session) as a:
        app.add(a, "a")
        try:
            async with a.begin_nested():
                await a.get(User, 1)
                async with app.get_db(session) as b:
                    app.add(b, "b")
                raise Rejected
        except Rejected:
            app.add(a, "after")


@expect("a", "z")
async def outer_reads_inside_a_service(app, session):
    user = await session.get(User, 1)
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
        await a.commit()
        await a.get(User, 1)
        await session.refresh(user)
        await a.close()
    app.add(session, "z")


@expect("a", "z")
async def outer_writes_inside_a_service(app, session):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
        await a.commit()
        await a.get(User, 1)
        app.add(session, "z")
        await session.flush()
        await a.close()


@expect("z")
async def nested_reader_flushes_outer(app, session):
    async with app.service(session, app.factory) as a:
        await a.get(User, 1)
        app.add(session, "z")
        async with app.get_db(session) as b:
            await b.get(User, 1)
        await a.close()


@expect("z", scopes=(None, "default"))
async def service_undoes_one_opened_on_it(app, session):
    """The manual allows this."""
    async with app.service(session, app.scoped or app.factory) as a:
        async with app.get_db(a) as b:
            app.add(b, "b")
        await a.close()
    app.add(session, "z")


@expect("a", "b", case=("expiring", True))
@expect("a", "b", case=("not_expiring", False))
async def nested_block_uses_enclosing_object(app, session, case):
    app.factory.configure(expire_on_commit=case)
    async with app.get_db(session) as a:
        effect = app.add(a, "a")
        await a.commit()
        async with app.get_db(session) as b:
            await b.get(User, 1)
            if sa.inspect(effect).expired:
                await a.refresh(effect)  # Sync code only has to read `effect.id`.
            app.add(b, "b")


@expect("z")
async def nested_block_reads_first(app, session):
    async with app.get_db(session) as a, app.get_db(session) as b:
        await b.get(User, 1)
        await a.get(User, 1)
    app.add(session, "z")
