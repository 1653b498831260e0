"""The warning about an `await` between a sync claim and its commit."""

from tests.generator.lint.checks import CALLER, check


def test_the_forms(project):
    code = """
        import asyncio

        import httpx
        from orders_inbox import claim_credit, service_session

        async def direct(session, key, url):
            if claim_credit(session, key):
                session.add(Payment(await httpx.AsyncClient().get(url)))  # W123
            session.commit()

        async def look_up(url):
            async with httpx.AsyncClient() as client:
                return await client.get(url)  # W123

        async def through_a_helper(sessions, key, url):
            with sessions.begin() as session:
                if claim_credit(session, key):
                    session.add(Payment(await look_up(url)))

        async def old_code(db):
            db.commit()
            await asyncio.to_thread(slow)  # W123

        async def cutover(session, key):
            if claim_credit(session, key):
                with service_session(session) as inner:
                    await old_code(inner)
            session.commit()
    """
    check(project, code, CALLER)


def test_an_await_inside_begin(project):
    code = """
        import asyncio

        from orders_inbox import claim_credit, service_session
        from shop.db import db, factory
        from sqlalchemy.orm import Session

        async def direct(session, key):
            with session.begin():
                await asyncio.sleep(1)
                if claim_credit(session, key):
                    await asyncio.sleep(1)  # W123
            await asyncio.sleep(1)

        async def after_the_work(session, key):
            with session.begin():
                if claim_credit(session, key):
                    session.add(Payment())
                await asyncio.sleep(1)  # W123

        async def unknown_service(session, key, payments):
            with session.begin():
                if claim_credit(session, key):
                    with service_session(session, factory) as inner:
                        await payments.pay(inner)  # W123 # unread

        async def scoped(key):
            with db.session.begin():
                if claim_credit(db.session, key):
                    with service_session(db.session):
                        db.session.commit()
                        await asyncio.sleep(1)  # W123

        async def injected(db, key, payments):
            with Session(db.bind) as session, session.begin():
                if claim_credit(session, key):
                    with service_session(session, lambda: db):
                        db.commit()
                        await payments.pay()  # W123 # unread

        async def returns(session, key, payments):
            with session.begin():
                if claim_credit(session, key):
                    return await payments.pay(session)  # W123 # unread
    """
    check(project, code, CALLER)


def test_awaits_that_hold_no_lock_or_block_no_loop_are_allowed(project):
    code = """
        import asyncio

        from orders_inbox import claim_credit

        async def before_and_after(request, session, key):
            event = await request.json()
            if not claim_credit(session, key):
                session.commit()
                return await asyncio.sleep(1)
            session.add(Payment(event))
            session.commit()
            await asyncio.sleep(1)

        async def only_named_async(db):
            db.add(Payment())

        async def never_suspends(session, key):
            if claim_credit(session, key):
                await only_named_async(session)
            session.commit()

        async def pause():
            await asyncio.sleep(1)

        def with_its_own_loop(session, key):
            if claim_credit(session, key):
                asyncio.run(pause())
            session.commit()

        async def in_a_thread(session, key):
            await asyncio.to_thread(with_its_own_loop, session, key)

        async def loop(session):
            queue = asyncio.Queue()
            while True:
                key = await queue.get()
                if claim_credit(session, key):
                    session.add(Payment())
                session.commit()
                await queue.join()
    """
    check(project, code, CALLER)


def test_an_async_claim_is_allowed(project):
    code = """
        import httpx
        from orders_inbox import claim_credit

        async def receive(session, key, url):
            if await claim_credit(session, key):
                session.add(Payment(await httpx.AsyncClient().get(url)))
            await session.commit()
    """
    check(project, code, f"{CALLER}api: async\n")


def test_async_with_and_async_for(project):
    code = """
        import asyncio

        from orders_inbox import claim_credit, service_session
        from shop.db import db

        async def takes_a_lock(session, key, lock):
            with session.begin():
                if claim_credit(session, key):
                    async with lock:  # W123
                        session.add(Payment())

        async def streams(session, key, lines):
            if claim_credit(session, key):
                async for line in lines:  # W123
                    session.add(Payment(line))
            session.commit()

        async def collects(session, key, lines):
            with session.begin():
                if claim_credit(session, key):
                    session.add_all([Payment(line) async for line in lines])  # W123

        async def pay(lock):
            db.session.commit()
            async with lock:  # W123
                db.session.add(Payment())

        async def in_a_service(key, lock):
            with db.session.begin():
                if claim_credit(db.session, key):
                    with service_session(db.session):
                        await pay(lock)

        async def outside_the_transaction(session, key, lock, lines):
            async with lock:
                async for line in lines:
                    with session.begin():
                        if claim_credit(session, key):
                            session.add(Payment(line))
                    async with lock:
                        pass

        async def wait_for(lock):
            async with lock:
                pass

        def with_its_own_loop(session, key, lock):
            with session.begin():
                if claim_credit(session, key):
                    asyncio.run(wait_for(lock))

        async def in_a_thread(session, key, lock):
            await asyncio.to_thread(with_its_own_loop, session, key, lock)
    """
    check(project, code, CALLER)
