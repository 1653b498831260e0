"""A commit of the outer session inside a service."""

from .registry import expect


@expect("a", "b", case=("pending", False))
@expect("a", "b", case=("flushed", True))
async def outer_commit_between_writes(app, session, case):
    async with app.service(session, app.factory) as a:
        app.add(a, "a")
        if case:
            await a.flush()
        await session.commit()
        app.add(a, "b")


@expect("a", case=("pending", None), scopes=(None, "default"))
@expect("a", case=("flushed", "flush"))
@expect("a", case=("committed", "commit"))
async def outer_commit_ends_the_block(app, session, case):
    async with app.service(app.scoped or session, app.scoped or app.factory) as a:
        app.add(a, "a")
        if case:
            await getattr(a, case)()
        await session.commit()


@expect("a")
async def outer_commit_after_commit_and_reload(app, session):
    async with app.service(session, app.factory) as a:
        effect = app.add(a, "a")
        await a.commit()
        await a.refresh(effect)
        await session.commit()
        await a.close()


@expect("a")
async def outer_commit_before_any_write(app, session):
    async with app.service(session, app.factory) as a:
        await session.commit()
        app.add(a, "a")


@expect("a", "b")
async def enclosing_service_commits_inside_a_nested_one(app, session):
    async with app.service(session, app.factory) as a, app.service(a, app.factory) as b:
        app.add(a, "a")
        app.add(b, "b")
        await a.commit()


async def with_recipe(app, work):
    """Deliver the run's message as the manual's recipe does. `work` gets the outer session and the inner one."""
    async with app.factory() as session, session.begin():
        if await app.inbox.claim_credit(session, app.inbox.MessageKey(event_id=app.run)):
            async with app.service(session, app.factory) as inner:
                await work(session, inner)


@expect("a", "b", variants="claim", is_route=True)
async def recipe_commits_the_outer_session(app):
    async def work(session, _inner):
        for name in "ab":
            app.add(session, name)
            await session.commit()

    await with_recipe(app, work)


@expect("a", "b", variants="claim", is_route=True)
async def recipe_commits_the_inner_session(app):
    async def work(_session, inner):
        for name in "ab":
            app.add(inner, name)
            await inner.commit()

    await with_recipe(app, work)
