"""Services that use a scoped session."""

from unittest import mock

from .application import REQUEST_ID, SCOPES
from .registry import PG, expect
from .tables import User

with_each_scope = expect("a", "z", scopes=SCOPES, dialects=PG)


@with_each_scope
async def scoped_plain(app, session):
    async with app.service(app.scoped):
        app.add(app.scoped, "a")
        await app.scoped.commit()
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_nested_commit_close(app, session):
    async with app.service(app.scoped):
        await app.scoped.get(User, 1)
        async with app.service(app.scoped):
            app.add(app.scoped, "a")
            await app.scoped.commit()
        await app.scoped.commit()
        await app.scoped.close()
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_nested_on_outer(app, session):
    async with app.service(session, app.scoped):
        await app.scoped.get(User, 1)
        async with app.service(session, app.scoped):
            app.add(app.scoped, "a")
            await app.scoped.commit()
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_remove(app, session):
    async with app.service(session, app.scoped):
        app.add(app.scoped, "a")
        await app.scoped.commit()
        await app.scoped.remove()
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_with(app, session):
    async with app.service(session, app.scoped):
        async with app.scoped() as db:
            app.add(db, "a")
            await db.commit()
        async with app.scoped() as db:
            await db.get(User, 1)
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_begin(app, session):
    async with app.service(session, app.scoped), app.scoped.begin():
        app.add(app.scoped, "a")
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_remove_then_add(app, session):
    async with app.service(session, app.scoped):
        await app.scoped.get(User, 1)
        await app.scoped.remove()
        app.add(app.scoped, "a")
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_new_request_id(app, session):
    async with app.service(session, app.scoped):
        token = REQUEST_ID.set(object())
        await app.scoped.get(User, 1)
        if app.scope == "request":
            await app.scoped.remove()
        REQUEST_ID.reset(token)
        app.add(app.scoped, "a")
        await app.scoped.commit()
    app.add(app.scoped, "z")


@with_each_scope
async def scoped_flush_only(app, session):
    async with app.service(session, app.scoped):
        assert app.scoped.registry.has()
        app.add(app.scoped, "a")
        await app.scoped.flush()
    app.add(app.scoped, "z")


@expect("a", "z", scopes=("default", "request"), is_route=True)
async def fixture_patches_createfunc(app):
    async def handler(session):
        async with app.service(app.scoped):
            app.add(app.scoped, "a")

    await app.deliver(handler)
    await app.scoped.remove()
    session = app.factory()
    with mock.patch.object(app.scoped.registry, "createfunc", lambda: session):
        app.add(app.scoped, "z")
    await session.commit()
    await app.scoped.remove()
    assert app.scoped() is not session
