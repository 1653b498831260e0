"""When COMMIT fails or its result is unknown, the error is raised and the marker decides on redelivery."""

from collections.abc import Callable
from pathlib import Path
from uuid import uuid4

import pytest
from sqlalchemy import Connection, Engine, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, apply, rolled_back
from tests.runtime.guards.failing_commits import KILL, busy_at_commit


def verdict(counter: Counter, result: DeliveryResult) -> str:
    assert result.error
    return str(counter.package.classify(result.error).name)


@pytest.mark.parametrize("on", KILL)
def test_connection_killed_at_commit_is_transient(counter_on: Callable[[str], Counter], on: str) -> None:
    counter = counter_on(on)
    engine = create_engine(counter.engine.url)

    @event.listens_for(engine, "commit")
    def kill_it(connection: Connection) -> None:
        _kill(counter, connection)

    result = counter.deliver(sessions=sessionmaker(engine))
    event.remove(engine, "commit", kill_it)
    assert (result.credits, result.markers) == (0, 0)
    assert verdict(counter, result) == "TRANSIENT"
    assert counter.deliver(sessions=sessionmaker(engine)) == PROCESSED
    engine.dispose()


def _kill(counter: Counter, connection: Connection) -> None:
    """Terminate a connection on the server."""
    who, kill = KILL[counter.on]
    cursor = connection.connection.cursor()
    cursor.execute(who)
    with counter.engine.connect() as other:
        other.execute(text(kill.format(cursor.fetchone()[0])))  # type: ignore[index]


@pytest.mark.parametrize("on", KILL)
def test_connection_killed_before_the_commit_is_transient(counter_on: Callable[[str], Counter], on: str) -> None:
    """On MariaDB and MySQL, RELEASE SAVEPOINT fails first; its error is raised unchanged."""
    counter = counter_on(on)

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        _kill(counter, session.connection())

    result = counter.deliver(handle)
    assert result == rolled_back("OperationalError")
    assert verdict(counter, result) == "TRANSIENT"
    counter.assert_intact()


@pytest.mark.parametrize("on", ["postgresql", "sqlite"])
def test_deferred_constraint_violation_is_raised(isolated_on: Callable[[str], Counter], on: str) -> None:
    counter = isolated_on(on)
    with counter.engine.begin() as connection:
        connection.exec_driver_sql(
            "CREATE TABLE lines (order_id INTEGER REFERENCES orders (id) DEFERRABLE INITIALLY DEFERRED)"
        )

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text("INSERT INTO lines VALUES (-1)"))

    if on == "sqlite":
        event.listen(counter.engine, "checkout", lambda driver, *_: driver.execute("PRAGMA foreign_keys = ON"))
    assert counter.deliver(handle) == rolled_back("IntegrityError")
    counter.assert_intact()


def test_serialization_failure_at_commit_is_transient(counter_on: Callable[[str], Counter]) -> None:
    """Each transaction reads what the other writes, so PostgreSQL aborts one of them."""
    counter = counter_on("postgresql")
    engine = create_engine(counter.engine.url, isolation_level="SERIALIZABLE")

    def handle(session: Session, message: str) -> None:
        count = text("SELECT count(*) FROM credits")
        session.execute(count)
        with engine.connect() as rival:
            rival.execute(count)
            rival.execute(text("INSERT INTO credits (message) VALUES ('a rival''s')"))
            apply(session, message)
            rival.commit()

    result = counter.deliver(handle, sessions=sessionmaker(engine))
    assert (result.credits, result.markers) == (0, 0)
    assert verdict(counter, result) == "TRANSIENT"
    counter.assert_intact()
    engine.dispose()


def test_busy_at_commit_leaves_nothing_in_the_pool(isolated_on: Callable[[str], Counter]) -> None:
    counter = isolated_on("sqlite")
    error, later = busy_at_commit(counter)
    assert counter.package.classify(error).name == "TRANSIENT"
    assert later == PROCESSED


def test_statement_timeout_in_the_claim_is_transient(counter_on: Callable[[str], Counter]) -> None:
    counter = counter_on("postgresql")
    short_timeout = create_engine(counter.engine.url, connect_args={"options": "-c statement_timeout=200"})
    ends: list[DeliveryResult] = []

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        ends.append(counter.deliver(sessions=sessionmaker(short_timeout)))
        raise ValueError

    counter.deliver(handle)
    assert ends == [rolled_back("OperationalError")]
    assert verdict(counter, ends[0]) == "TRANSIENT"
    assert counter.deliver(sessions=sessionmaker(short_timeout)) == PROCESSED
    short_timeout.dispose()


def test_full_disk_is_transient(tmp_path: Path, isolated_on: Callable[[str], Counter]) -> None:
    counter = isolated_on("sqlite")
    _limit_pages(counter.engine)

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text("INSERT INTO orders (number) VALUES (:number)"), {"number": uuid4().hex * 10_000})

    result = counter.deliver(handle)
    assert (result.credits, result.markers) == (0, 0)
    assert verdict(counter, result) == "TRANSIENT"
    counter.assert_intact()


def _limit_pages(engine: Engine) -> None:
    event.listen(engine, "checkout", lambda driver, *_: driver.execute("PRAGMA max_page_count = 40"))
