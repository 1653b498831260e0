"""A test that would prove nothing raises CannotTest, with its fix. Nothing hangs."""

import asyncio
import threading
from itertools import count

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from inboxgen.testing import CannotTest, assert_applied_once, assert_applied_once_async
from tests.product.route_test import handlers
from tests.product.route_test.conftest import on
from tests.product.route_test.harness import new_id, registered_listeners
from tests.support.shop import credits, metadata

pytestmark = on("sqlite3")


@pytest.fixture
def forever():
    """Provide a function that blocks until the test has ended."""
    release = threading.Event()
    yield lambda *_: release.wait()
    release.set()


def in_session(bind, **options):
    def route(_sessions, message):
        with Session(bind, **options) as session:
            handlers.claim_first(session, message)
        return True

    return route


def test_effects_that_show_nothing(shop):
    def total(_):
        with shop.observer.connect() as connection:
            return connection.scalar(sa.select(sa.func.count(credits.c.id)))

    for effects, fix in [
        (lambda _: 0, "stayed 0 .* Read the rows that it writes"),
        (total, "Give each its own id and its own rows"),
        (lambda message: shop.count_credits(message) and message, "Leave out ids and times"),
        (lambda _: object(), "Return plain values"),
    ]:
        with pytest.raises(CannotTest, match=fix):
            shop.check(handlers.claim_first, effects=effects)


def test_a_delivery_that_does_nothing_or_fails(shop):
    for route, fix in [
        (lambda *_: True, "0 statements and no COMMIT. Only SQLAlchemy is supported.* a mock"),
        (lambda *_: 200, "returned 200. Make it return True"),
        (lambda *_: 1 / 0, r"raised ZeroDivisionError.* at .*test_refusals.py:\d+\. Make it"),
    ]:
        with pytest.raises(CannotTest, match=fix):
            shop.check_route(route)


def test_one_message_for_every_schedule(shop):
    message = new_id()
    with pytest.raises(CannotTest, match="its own id"):
        shop.check(handlers.claim_first, new_message=lambda: message)


@pytest.mark.parametrize("duplicate_commits", [False, True])
def test_one_key_for_every_message(shop, duplicate_commits):
    key = new_id()

    def handle(session, message):
        if handlers.claim(session, key):
            handlers.no_marker(session, message)
        elif duplicate_commits:
            handlers.is_marked(session, key)
            session.commit()

    with pytest.raises(CannotTest, match=r"taken for a duplicate.* the application's key contains that id"):
        shop.check(handle)


def test_messages_that_take_a_shorter_path(shop):
    numbers = count()

    def handle(session, message):
        if message.startswith(("0 ", "1 ")):
            handlers.is_marked(session, message)
        handlers.claim_first(session, message)

    with pytest.raises(CannotTest, match=r"after 3 steps, but the clean one had 4. Make .* take the same path"):
        shop.check(handle, new_message=lambda: f"{next(numbers)} {new_id()}", skip=["race"])


@pytest.mark.parametrize("mode", ["create_savepoint", "rollback_only"])
def test_a_rollback_fixture(shop, mode):
    with shop.observer.connect() as connection:
        connection.exec_driver_sql("BEGIN")
        with pytest.raises(CannotTest, match="Replace a rollback fixture"):
            shop.check_route(in_session(connection, join_transaction_mode=mode))


def test_a_shared_session_even_if_the_route_catches_the_refusal(shop):
    def route(_sessions, message):
        try:
            handlers.claim_first(session, message)
        except CannotTest:
            return False
        return True

    with Session(shop.observer) as session, pytest.raises(CannotTest, match="its own session"):
        shop.check_route(route)


@pytest.mark.parametrize("pool", [sa.SingletonThreadPool, sa.StaticPool, sa.QueuePool])
def test_sqlite_in_memory(shop, pool):
    engine = sa.create_engine("sqlite://", connect_args={"check_same_thread": False}, poolclass=pool)
    metadata.create_all(engine)

    def effects(_):
        with engine.connect() as connection:
            return connection.scalar(sa.select(sa.func.count(credits.c.id)))

    for options in ({}, {"effects": effects}):
        with pytest.raises(CannotTest, match=r"Use a file .* docs/testing\.md#use-a-database-file"):
            shop.check_route(in_session(engine), **options)


def test_a_pool_with_one_shared_connection(shop):
    engine = sa.create_engine(shop.url, poolclass=sa.StaticPool)
    with pytest.raises(CannotTest, match=r"StaticPool .* unsafe in production too.* Use the engine's default pool"):
        shop.check_route(in_session(engine))
    engine.dispose()


def test_copies_that_cannot_overlap(shop, monkeypatch):
    monkeypatch.setattr("inboxgen.testing._ARRIVAL_SECONDS", 0.1)
    lock = threading.Lock()

    def handle(session, message):
        with lock:
            handlers.check_then_act(session, message)

    with pytest.raises(CannotTest, match=r"No second copy .* skip=\['race'\]"):
        shop.check(handle)
    assert shop.check(handle, skip=["race"]) == 10


def test_copies_that_overlap_only_after_the_check(shop, monkeypatch):
    monkeypatch.setattr("inboxgen.testing._ARRIVAL_SECONDS", 0.1)
    lock = threading.Lock()

    def handle(session, message):
        with lock:
            handlers.check_then_act(session, message)
        handlers.is_marked(session, message)

    with pytest.raises(CannotTest, match="No second copy"):
        shop.check(handle)


def test_no_remaining_fault_applies(shop):
    mails = []

    def handle(session, message):
        handlers.is_marked(session, message)
        session.commit()
        mails.append(message)

    with pytest.raises(CannotTest, match="Skip fewer faults"):
        shop.check(handle, effects=mails.count, skip=["twice", "race", "error", "crash", "late crash"])


def test_invalid_arguments(shop):
    everything = ["twice", "race", "error", "exception", "crash", "late crash"]
    for options in ({"skip": "race"}, {"skip": ["races"]}, {"skip": everything}, {"timeout": 0}):
        with pytest.raises(ValueError, match=f"{next(iter(options))} must be"):
            shop.check(handlers.claim_first, **options)


@pytest.mark.parametrize("name", ["new_message", "deliver", "effects"])
def test_a_coroutine_function_in_the_sync_test(shop, name):
    async def coroutine(*_):
        return True

    functions = {"new_message": new_id, "deliver": bool, "effects": shop.count_credits, name: coroutine}
    with pytest.raises(CannotTest, match=rf"{name}\(\) returned an awaitable. Use assert_applied_once_async"):
        assert_applied_once(**functions)


@pytest.mark.parametrize("name", ["new_message", "deliver", "effects"])
@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.combine("name", "is_async")
def test_a_function_that_hangs(shop, forever, name, is_async):
    async def wait_forever(*_):
        await asyncio.Event().wait()

    functions = {"new_message": new_id, "deliver": bool, "effects": lambda _: 0, "timeout": 1}
    with pytest.raises(CannotTest, match=rf"{name}\(\) did not return within 1 s.*`timeout`"):
        if is_async:
            asyncio.run(assert_applied_once_async(**functions | {name: wait_forever}))
        else:
            assert_applied_once(**functions | {name: forever})


def test_an_error_in_the_tests_own_function_is_raised(shop):
    with pytest.raises(ZeroDivisionError):
        shop.check(handlers.claim_first, effects=lambda _: 1 / 0)


def test_two_calls_at_once(shop):
    with pytest.raises(CannotTest, match="Run one at a time"):
        shop.check(handlers.claim_first, new_message=lambda: shop.check(handlers.claim_first))


def test_a_canceled_async_test_removes_its_listeners(shop):
    async def main():
        async def deliver(_):
            assert registered_listeners()
            test.cancel()
            await asyncio.Event().wait()

        test = asyncio.create_task(assert_applied_once_async(new_message=new_id, deliver=deliver, effects=len))
        with pytest.raises(asyncio.CancelledError):
            await test
        assert registered_listeners() == []

    asyncio.run(main())


def test_an_async_route_with_a_sync_session_ends_its_pause(shop):
    async def deliver(message):
        return in_session(shop.observer)(None, message)

    test = assert_applied_once_async(new_message=new_id, deliver=deliver, effects=shop.count_credits, timeout=2)
    with pytest.raises(CannotTest, match=r"No second copy .* has a sync session"):
        asyncio.run(test)
