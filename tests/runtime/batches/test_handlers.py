"""A handler that fails or breaks atomicity fails its own message, and the rest of the batch is processed."""

from collections.abc import Callable

import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.batches.handlers import only, roll_back_between_raw_writes
from tests.runtime.batches.shop import Shop, apply, apply_batch
from tests.runtime.guards import handlers
from tests.runtime.guards.failing_commits import KILL
from tests.runtime.guards.raw_driver import execute_raw

FAULTY_HANDLERS = {
    "commits": handlers.commit,
    "commits, and swallows the refusal": handlers.commit_and_swallow,
    "rolls back": handlers.roll_back_and_apply,
    "sends COMMIT": handlers.sending("COMMIT"),
    "swallows an error": handlers.swallow,
    "swallows an error, and goes on": handlers.swallow_and_continue,
}


@pytest.mark.parametrize("way", FAULTY_HANDLERS)
def test_only_the_faulty_message_fails(shop: Shop, way: str) -> None:
    messages = shop.messages(9)
    results = ["PROCESSED"] * 9
    results[4] = "AtomicityError OTHER"
    assert shop.deliver(messages, only(FAULTY_HANDLERS[way])) == results
    assert shop.processed_exactly([*messages[:4], *messages[5:]])
    assert shop.deliver(messages) == ["DUPLICATE"] * 4 + ["PROCESSED"] + ["DUPLICATE"] * 4


def roll_back_unseen(session: Session, message: str) -> None:
    apply(session, message)
    session.connection().connection.cursor().execute("ROLLBACK")


def test_driver_level_rollback_fails_only_its_message(any_shop: Shop) -> None:
    messages = any_shop.messages(9)
    results = ["PROCESSED"] * 9
    results[4] = "AtomicityError OTHER"
    assert any_shop.deliver(messages, only(roll_back_unseen)) == results
    assert any_shop.processed_exactly([*messages[:4], *messages[5:]])


def roll_back_and_select(session: Session, message: str) -> None:
    roll_back_unseen(session, message)
    execute_raw(session, "SELECT 1")
    with session.begin_nested():
        apply(session, message)


@pytest.mark.parametrize("consumer", ["credit", "report"])
def test_write_after_a_driver_level_rollback_fails_only_its_message(any_shop: Shop, consumer: str) -> None:
    messages = any_shop.messages(9)
    results = ["PROCESSED"] * 9
    results[4] = "AtomicityError OTHER"
    handler = only(roll_back_and_select)
    assert (
        any_shop.deliver(messages, handler if consumer == "credit" else apply_batch(handler), consumer=consumer)
        == results
    )
    assert any_shop.processed_exactly([*messages[:4], *messages[5:]])


def test_psycopg2_does_not_autocommit_the_raw_writes_of_later_handlers(shop_on: Callable[..., Shop]) -> None:
    shop = shop_on("postgresql")
    messages, engine = shop.messages(9), create_engine(shop.engine.url.set(drivername="postgresql+psycopg2"))
    shop.deliver(messages, roll_back_between_raw_writes, sessions=sessionmaker(engine))
    assert shop.processed_exactly([*messages[:4], *messages[5:]])
    engine.dispose()


def test_asyncpg_does_not_autocommit_the_raw_writes_of_later_handlers(shop_on: Callable[..., Shop]) -> None:
    shop = shop_on("postgresql", "async")
    messages = shop.messages(9)
    shop.deliver(messages, roll_back_between_raw_writes)
    assert shop.processed_exactly([*messages[:4], *messages[5:]])


@pytest.mark.parametrize("consumer", ["credit", "report"])
def test_handler_that_returns_a_value_fails(shop_on: Callable[..., Shop], consumer: str) -> None:
    """An async handler in a sync package returns a coroutine, and has done nothing."""
    shop = shop_on("sqlite")
    messages = shop.messages(3)
    assert shop.deliver(messages, lambda session, message: "a coroutine", consumer=consumer) == ["TypeError OTHER"] * 3
    assert shop.processed_exactly([])


@pytest.mark.parametrize("on", KILL)
def test_killed_connection_fails_only_its_message(shop_on: Callable[..., Shop], on: str) -> None:
    shop = shop_on(on)
    messages = shop.messages(9)
    who, kill = KILL[on]

    def die(session: Session, message: str) -> None:
        number = session.scalar(text(who))
        with shop.engine.connect() as other:
            other.execute(text(kill.format(number)))
        apply(session, message)

    results = ["PROCESSED"] * 9
    results[4] = "OperationalError TRANSIENT"
    assert shop.deliver(messages, only(die)) == results
    assert shop.processed_exactly([*messages[:4], *messages[5:]])


@pytest.mark.parametrize("on", ["postgresql", "sqlite"])
def test_deferred_constraint_fails_only_its_message(isolated_on: Callable[..., Shop], on: str) -> None:
    shop = isolated_on(on)
    with shop.engine.begin() as connection:
        connection.exec_driver_sql(
            "CREATE TABLE lines (order_id INTEGER REFERENCES orders (id) DEFERRABLE INITIALLY DEFERRED)"
        )
    if on == "sqlite":
        event.listen(shop.engine, "checkout", lambda driver, *_: driver.execute("PRAGMA foreign_keys = ON"))
    messages = shop.messages(9)
    results = ["PROCESSED"] * 9
    results[4] = "IntegrityError OTHER"
    assert shop.deliver(messages, only(handlers.sending("INSERT INTO lines VALUES (-1)"))) == results
    assert shop.processed_exactly([*messages[:4], *messages[5:]])


@pytest.mark.parametrize("on", KILL)
def test_lost_commit_is_transient_for_the_whole_batch(shop_on: Callable[..., Shop], on: str) -> None:
    """The error is raised, and the markers decide the outcomes on redelivery."""
    shop = shop_on(on)
    messages, engine = shop.messages(5), create_engine(shop.engine.url)
    who, kill = KILL[on]

    @event.listens_for(engine, "commit", once=True)
    def kill_it(connection: object) -> None:
        cursor = connection.connection.cursor()  # type: ignore[attr-defined]
        cursor.execute(who)
        with shop.engine.connect() as other:
            other.execute(text(kill.format(cursor.fetchone()[0])))

    sessions = sessionmaker(engine)
    with pytest.raises(Exception) as raised:
        shop.deliver(messages, sessions=sessions)
    assert shop.package.classify(raised.value).name == "TRANSIENT"
    assert shop.processed_exactly([])
    assert shop.deliver(messages, sessions=sessions) == ["PROCESSED"] * 5
    engine.dispose()


@pytest.mark.parametrize("fails", [False, True])
def test_a_commit_on_the_driver_loses_no_message(any_shop: Shop, fails: bool) -> None:
    """PostgreSQL and SQLite refuse it. On MySQL, the markers are deleted if the batch then fails."""

    def commit_unseen(session: Session, message: str) -> None:
        session.connection().connection.cursor().execute("COMMIT")
        if fails:
            raise LookupError
        apply(session, message)

    messages = any_shop.messages(9)
    outcomes = any_shop.deliver(messages, only(commit_unseen))
    escapes = any_shop.engine.name in ("mysql", "mariadb")
    failures = [outcome for outcome in outcomes if outcome != "PROCESSED"]
    assert failures == ([] if escapes and not fails else ["AtomicityError OTHER"])
    processed = [message for message, outcome in zip(messages, outcomes, strict=True) if outcome == "PROCESSED"]
    if escapes and fails:  # The work before that commit is repeated.
        assert set(any_shop.credits) == set(processed)
    else:
        assert any_shop.processed_exactly(processed)


def test_missing_table_fails_the_whole_batch(isolated_on: Callable[..., Shop]) -> None:
    shop = isolated_on("sqlite")
    with shop.engine.begin() as connection:
        connection.exec_driver_sql("ALTER TABLE inbox RENAME TO aside")
    with pytest.raises(Exception, match="no such table") as raised:
        shop.deliver(shop.messages(5))
    assert shop.package.classify(raised.value).name == "TRANSIENT"
