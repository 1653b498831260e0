"""When a rollback fails, the original error is raised and the connection is discarded.

Some drivers fail on ROLLBACK if the server has already ended the transaction.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
from sqlalchemy import Engine, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.pool import QueuePool

from tests.runtime.guards.delivery import DUPLICATE, Counter, apply, fail, rolled_back
from tests.runtime.guards.failing_commits import KILL


class NoTransaction(Exception):
    """A driver's error for ROLLBACK without a transaction, which is not always a DBAPI error."""


@contextmanager
def failing(engine: Engine) -> Iterator[list[str]]:
    """Make each ROLLBACK raise after it runs, and yield the list of discarded connections."""
    left: list[str] = []

    def roll_back(driver: object) -> None:
        do_rollback(driver)
        raise NoTransaction

    do_rollback = engine.dialect.do_rollback
    engine.dialect.do_rollback = roll_back  # type: ignore[assignment]
    event.listen(engine, "invalidate", lambda *_: left.append("invalidated"))
    try:
        yield left
    finally:
        engine.dialect.do_rollback = do_rollback  # type: ignore[method-assign]
        engine.dispose()


@pytest.fixture
def engine(counter: Counter) -> Engine:
    """Provide an engine with one pooled connection, so that leftover state reaches the next delivery."""
    engine = create_engine(counter.engine.url, poolclass=QueuePool, pool_size=1, max_overflow=0)
    # Connect first, because SQLAlchemy's initialization and the per-engine checks also roll back.
    Counter(counter.package, counter.engine).deliver(sessions=sessionmaker(engine))
    return engine


def test_handler_error_is_preserved(counter: Counter, engine: Engine, caplog: pytest.LogCaptureFixture) -> None:
    with failing(engine) as left:
        assert counter.deliver(fail, sessions=sessionmaker(engine)) == rolled_back("LookupError")
        assert left
    assert "rollback failed: NoTransaction" in caplog.text
    counter.assert_intact()


def test_duplicate_is_still_reported(counter: Counter, engine: Engine) -> None:
    """The key violation has already ended the transaction, as under XACT_ABORT."""
    counter.deliver()

    def fail_once(driver: object) -> None:
        engine.dialect.do_rollback = do_rollback  # type: ignore[method-assign]
        do_rollback(driver)
        raise NoTransaction

    do_rollback = engine.dialect.do_rollback
    engine.dialect.do_rollback = fail_once  # type: ignore[assignment]
    assert counter.deliver(sessions=sessionmaker(engine)) == DUPLICATE
    engine.dispose()


@pytest.mark.parametrize("on", KILL)
def test_handler_error_is_preserved_on_a_killed_connection(counter_on: Callable[[str], Counter], on: str) -> None:
    """The driver's ROLLBACK really fails here, because the connection is gone."""
    counter = counter_on(on)
    engine = create_engine(counter.engine.url, pool_size=1, max_overflow=0)
    who, kill = KILL[on]

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        thread = session.connection().exec_driver_sql(who).scalar()
        with counter.engine.connect() as other:
            other.execute(text(kill.format(thread)))
        raise LookupError

    assert counter.deliver(handle, sessions=sessionmaker(engine)) == rolled_back("LookupError")
    counter.assert_intact()
    engine.dispose()
