"""Services in the tasks of one delivery."""

import asyncio
import uuid
from functools import partial

from .application import REQUEST_ID, WAIT_SECONDS
from .registry import PG, SQLITE, expect
from .tables import User


async def store(app, session, name, reads_first=True):
    async with app.get_db(session) as db:
        if reads_first:
            await db.get(User, 1)
        app.add(db, name)


async def look_up(app, session):
    async with app.get_db(session) as db:
        await db.get(User, 1)


concurrent = partial(expect, dialects=PG + SQLITE)  # aiomysql can hang.


@concurrent("a", "b")
async def gather_raises(app, session):
    tasks = [asyncio.create_task(store(app, session, name)) for name in "ab"]
    try:
        await asyncio.gather(*tasks)
    finally:
        await asyncio.wait(tasks)


@concurrent("a", "b", case=("reads_first", True))
@concurrent("a", "b", case=("only_adds", False))
async def gather_hides_errors(app, session, case):
    await asyncio.gather(*(store(app, session, name, case) for name in "ab"), return_exceptions=True)


@concurrent("a", "b", "z")
async def gather_hides_errors_of_the_outer_flush(app, session):
    app.add(session, "z")
    await asyncio.gather(*(store(app, session, name) for name in "ab"), return_exceptions=True)


@concurrent("a", "b", "c", "nested", "z")
async def gathered_services_wait_for_the_outer_flush(app, session):
    async def store_with_a_nested_service():
        async with app.get_db(session) as db:
            app.add(db, "a")
            await db.commit()
            await asyncio.create_task(store(app, session, "nested"))

    app.add(session, "z")
    others = (store(app, session, name) for name in "bc")
    await asyncio.gather(store_with_a_nested_service(), *others, return_exceptions=True)


@concurrent("a", "b", "z")
async def gather_then_retry_the_failed(app, session):
    app.add(session, "z")
    errors = await asyncio.gather(*(store(app, session, name) for name in "ab"), return_exceptions=True)
    for name, error in zip("ab", errors, strict=True):
        if error:
            await store(app, session, name)


@concurrent("a", "z")
async def gather_with_an_optional_read(app, session):
    app.add(session, "z")
    await asyncio.gather(store(app, session, "a"), look_up(app, session), return_exceptions=True)


@expect("a", "b")
async def tasks_take_turns(app, session):
    lock = asyncio.Lock()

    async def in_turn(name):
        async with lock, app.service(session, app.factory) as db:
            await db.get(User, 1)
            app.add(db, name)
            await db.commit()
            await db.close()

    await asyncio.gather(in_turn("a"), in_turn("b"))


@expect("a", "b")
async def tasks_do_not_overlap(app, session):
    async def later(first):
        await first
        await store(app, session, "b")

    await asyncio.create_task(later(asyncio.create_task(store(app, session, "a"))))


@expect("a")
async def service_under_wait_for(app, session):
    await asyncio.wait_for(store(app, session, "a"), WAIT_SECONDS)


in_tasks = expect("a", scopes=("default", "request"), dialects=PG)


@in_tasks
async def scoped_task_reads(app, session):
    async def read():
        await app.scoped.get(User, 1)
        if app.scoped() is not inner:
            await app.scoped.remove()

    async with app.service(session, app.scoped) as inner:
        await asyncio.gather(*(read() for _ in range(2 if app.scope == "default" else 1)))
        app.add(app.scoped, "a")
        await app.scoped.commit()


@in_tasks
async def scoped_task_opens_a_service(app, session):
    async def write():
        async with app.service(session, app.scoped):
            app.add(app.scoped, "a")
            await app.scoped.commit()

    await asyncio.create_task(write())


@in_tasks
async def scoped_tasks_have_their_own_request_ids(app, session):
    async def read():
        REQUEST_ID.set(uuid.uuid4())
        await app.scoped.get(User, 1)
        await app.scoped.remove()

    async with app.service(session, app.scoped):
        await asyncio.gather(read(), read())
        app.add(app.scoped, "a")
