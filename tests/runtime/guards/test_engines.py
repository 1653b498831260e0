"""Engine and session configurations that would break atomicity are rejected, and others work."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Thread

import pytest
from sqlalchemy import create_engine, select, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import QueuePool

from tests.runtime.guards.delivery import DUPLICATE, PROCESSED, Counter, DeliveryResult, apply, rolled_back
from tests.runtime.guards.session_factories import AUTOCOMMIT, bound_to_two, other_database, with_replica
from tests.support import shop
from tests.support.generated import consume


@pytest.mark.parametrize("way", AUTOCOMMIT)
def test_autocommit_is_rejected(counter: Counter, way: str) -> None:
    engine = AUTOCOMMIT[way](counter.engine)
    assert counter.deliver(sessions=sessionmaker(engine)) == rolled_back()
    counter.assert_intact()
    engine.dispose()


def test_an_engine_instead_of_a_sessionmaker_is_rejected(counter: Counter) -> None:
    with pytest.raises(TypeError, match=r"`api: sync` needs a sessionmaker, got .*Engine"):
        consume(counter.package, counter.engine, "credit", counter.key, counter.message, apply)


@pytest.mark.parametrize("on", ["mariadb", "mysql"])
def test_nontransactional_inbox_table_is_rejected(isolated_on: Callable[[str], Counter], on: str) -> None:
    """The marker would survive a rollback, so a failed message would become a duplicate."""
    counter = isolated_on(on)
    with counter.engine.connect() as connection:
        connection.exec_driver_sql("ALTER TABLE inbox ENGINE=MEMORY")
        result = counter.deliver()
        assert result == rolled_back()
        connection.exec_driver_sql(str(result.error).partition("Run: ")[2])
    counter.assert_intact()


def test_session_bound_to_two_engines_is_rejected(counter: Counter, tmp_path: Path) -> None:
    with other_database(tmp_path, counter) as other:
        assert bound_to_two(counter, other) == rolled_back()
    counter.assert_intact()


def test_session_bound_by_table_alone_works(counter: Counter, tmp_path: Path) -> None:
    """The inbox and the effect share an engine, while the rest of the application uses another."""
    with other_database(tmp_path, counter) as other:
        binds = {shop.credits: counter.engine, counter.package.models.Base: counter.engine}
        sessions = sessionmaker(other, binds=binds)
        assert counter.deliver(sessions=sessions) == PROCESSED
        assert counter.deliver(sessions=sessions) == DUPLICATE


def test_duplicate_is_found_despite_a_stale_replica(counter: Counter, tmp_path: Path) -> None:
    with other_database(tmp_path, counter) as replica:
        sessions = with_replica(counter, replica)
        assert counter.deliver(sessions=sessions) == PROCESSED
        assert counter.deliver(sessions=sessions) == DUPLICATE


def test_handler_that_reads_from_a_replica_is_accepted(counter: Counter, tmp_path: Path) -> None:
    def handle(session: Session, message: str) -> None:
        apply(session, message)
        session.execute(select(shop.orders))

    with other_database(tmp_path, counter) as replica:
        assert counter.deliver(handle, sessions=with_replica(counter, replica)) == PROCESSED


def failing_elsewhere(counter: Counter) -> DeliveryResult:
    """Deliver while another thread's statement fails on the same engine."""

    def fail() -> None:
        with counter.engine.connect() as connection, pytest.raises(DBAPIError):
            connection.execute(text("SELECT no_such_column FROM credits"))

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        thread = Thread(target=fail)
        thread.start()
        thread.join()
        with Session(counter.engine) as own, pytest.raises(DBAPIError):
            own.execute(text("SELECT no_such_column FROM credits"))

    return counter.deliver(handle)


def test_error_in_another_thread_is_ignored(counter: Counter) -> None:
    assert failing_elsewhere(counter) == PROCESSED
    assert counter.deliver() == DUPLICATE


def test_other_sessions_of_the_factory_are_left_alone(counter: Counter) -> None:
    sessions = sessionmaker(counter.engine)

    def handle(session: Session, message: str) -> None:
        with sessions() as other:
            other.execute(text("SELECT 1"))
            other.commit()
            other.execute(text("SELECT 1"))
            other.rollback()
        apply(session, message)

    assert counter.deliver(handle, sessions=sessions) == PROCESSED
    with sessions.begin() as session:
        session.execute(text("SELECT 1"))


def test_pooled_connection_is_free_of_the_guard_afterwards(counter: Counter) -> None:
    engine = create_engine(counter.engine.url, pool_size=1, max_overflow=0)
    assert counter.deliver(sessions=sessionmaker(engine)) == PROCESSED
    with engine.connect() as connection:
        connection.exec_driver_sql("ROLLBACK" if counter.on in ("mariadb", "mysql") else "SELECT 1")
        connection.commit()
    engine.dispose()


def test_threads_share_a_pool(counter: Counter) -> None:
    """Eight threads deliver each message four times."""
    engine = create_engine(counter.engine.url, pool_size=8, max_overflow=0)
    sessions = sessionmaker(engine)
    messages = [Counter(counter.package, counter.engine) for _ in range(50)]

    def deliver(one: Counter) -> str:
        while True:
            try:
                key = one.key
                status = consume(one.package, sessions, "credit", key, one.message, apply).outcome.name
                if status != "IN_PROGRESS":
                    return str(status)
            except DBAPIError as error:
                assert one.package.classify(error).name == "TRANSIENT"

    with ThreadPoolExecutor(8) as threads:
        statuses = list(threads.map(deliver, [one for one in messages for _ in range(4)]))
    engine.dispose()
    assert statuses.count("PROCESSED") == 50
    assert statuses.count("DUPLICATE") == 150
    for one in messages:
        assert shop.count_credits(counter.engine, one.message) == 1
        assert shop.count_markers(counter.engine, counter.package, one.message) == 1


def test_a_connection_is_usable_as_soon_as_the_pool_has_it_back(counter: Counter) -> None:
    """Another thread can get it before the duplicate's Connection reports that it is closed."""
    other = Counter(counter.package, counter.engine)
    waiting, outcomes = [], []

    def deliver(one: Counter) -> str:
        return consume(one.package, sessions, "credit", one.key, one.message, apply).outcome.name

    class EagerPool(QueuePool):
        def _do_return_conn(self, record):
            super()._do_return_conn(record)
            if waiting:
                with ThreadPoolExecutor(1) as thread:
                    outcomes.append(thread.submit(deliver, waiting.pop()))

    engine = create_engine(counter.engine.url, poolclass=EagerPool, pool_size=1, max_overflow=0)
    sessions = sessionmaker(engine)
    assert deliver(counter) == "PROCESSED"
    waiting.append(other)
    assert deliver(counter) == "DUPLICATE"
    assert [outcome.result() for outcome in outcomes] == ["PROCESSED"]
    assert shop.count_credits(counter.engine, other.message) == 1
    engine.dispose()
