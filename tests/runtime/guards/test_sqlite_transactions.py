"""SQLite transactions begun by the driver's legacy mode, an engine event, or Python 3.12's `autocommit`."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Engine, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, apply, fail, rolled_back
from tests.runtime.guards.session_factories import with_attached_file
from tests.support import shop


@pytest.fixture
def counter(counter_on: Callable[[str], Counter]) -> Counter:
    """Provide a new message on SQLite."""
    return counter_on("sqlite")


def _begun_by_event(counter: Counter, statement: str) -> Engine:
    """Follow SQLAlchemy's recipe for explicit BEGIN: https://docs.sqlalchemy.org/en/21/dialects/sqlite.html"""
    engine = create_engine(counter.engine.url)

    @event.listens_for(engine, "connect")
    def keep_the_driver_out(driver: Any, _: object) -> None:
        driver.isolation_level = None

    @event.listens_for(engine, "begin")
    def begin(connection: Any) -> None:
        connection.exec_driver_sql(statement)

    return engine


@pytest.mark.parametrize("statement", ["BEGIN", "BEGIN IMMEDIATE"])
def test_begin_from_an_engine_event_is_accepted(counter: Counter, statement: str) -> None:
    sessions = sessionmaker(_begun_by_event(counter, statement))
    assert counter.deliver(fail, sessions=sessions) == rolled_back("LookupError")
    assert counter.deliver(sessions=sessions) == PROCESSED
    assert counter.deliver(sessions=sessions) == DUPLICATE


@pytest.mark.parametrize(("autocommit", "allowed"), [(False, True), (True, False)])
def test_autocommit_modes_of_sqlite3(counter: Counter, autocommit: bool, allowed: bool) -> None:
    sessions = sessionmaker(create_engine(counter.engine.url, connect_args={"autocommit": autocommit}))
    assert counter.deliver(sessions=sessions) == (PROCESSED if allowed else rolled_back())
    assert counter.deliver() == (DUPLICATE if allowed else PROCESSED)


def test_begin_event_with_legacy_transaction_control_is_accepted(counter: Counter) -> None:
    """The event sends BEGIN IMMEDIATE, and the driver otherwise keeps its default behavior."""
    engine = create_engine(counter.engine.url)
    event.listen(engine, "begin", lambda connection: connection.exec_driver_sql("BEGIN IMMEDIATE"))
    sessions = sessionmaker(engine)
    assert [counter.deliver(sessions=sessions) for _ in range(2)] == [PROCESSED, DUPLICATE]


def test_hook_may_write_before_the_marker(counter: Counter) -> None:
    sessions = sessionmaker(counter.engine)
    event.listen(sessions, "after_begin", lambda session, _, connection: connection.execute(shop.credit("hook")))
    assert [counter.deliver(sessions=sessions) for _ in range(2)] == [PROCESSED, DUPLICATE]


def test_ddl_is_part_of_the_transaction(counter: Counter) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(text(f"CREATE TABLE t{message} (id INTEGER)"))
        raise ValueError

    assert counter.deliver(handle) == rolled_back("ValueError")
    with counter.engine.connect() as connection:
        assert not connection.dialect.has_table(connection, f"t{counter.message}")


@pytest.mark.parametrize(
    ("main", "other", "allowed"), [("DELETE", "DELETE", True), ("WAL", "DELETE", False), ("DELETE", "WAL", False)]
)
def test_attached_database_needs_an_atomic_journal_mode(
    counter: Counter, main: str, other: str, allowed: bool, tmp_path: Path
) -> None:
    """In WAL mode, a commit is not atomic across files."""
    sessions = with_attached_file(counter, tmp_path / "other.db", main, other)
    assert counter.deliver(sessions=sessions) == (PROCESSED if allowed else rolled_back())
    assert counter.deliver() == (DUPLICATE if allowed else PROCESSED)
