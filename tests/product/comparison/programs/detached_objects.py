"""An object that a service has returned, and that its caller then uses."""

from .registry import expect


async def create(app, session, name):
    async with app.service(session, app.factory) as a:
        return app.add(a, name)


@expect("changed")
async def returned_object_is_changed(app, session):
    (await create(app, session, "a")).name = "changed"


@expect("a", "after a")
async def returned_object_is_read(app, session):
    effect = await create(app, session, "a")
    effect.name = "a"  # This is no change.
    app.add(session, f"after {effect.name}")


@expect("changed")
async def returned_object_is_added(app, session):
    effect = await create(app, session, "a")
    effect.name = "changed"
    session.add(effect)


@expect("changed")
async def returned_object_is_merged(app, session):
    effect = await create(app, session, "a")
    effect.name = "changed"
    await session.merge(effect)


@expect("changed again")
async def returned_object_is_changed_after_its_merge(app, session):
    effect = await create(app, session, "a")
    effect.name = "changed"
    await session.merge(effect)
    await session.flush()
    effect.name = "changed again"


@expect("changed", case=("add", False))
@expect("changed", case=("merge", True))
async def returned_object_goes_to_the_next_service(app, session, case):
    effect = await create(app, session, "a")
    effect.name = "changed"
    async with app.get_db(session) as b:
        if case:
            await b.merge(effect)
        else:
            b.add(effect)
