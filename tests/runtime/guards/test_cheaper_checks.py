"""Cheaper alternatives to the savepoint check either miss a faulty handler or reject a valid one.

The savepoint proves that the marker's transaction is still open, and costs two round trips on most drivers.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest
from sqlalchemy import Connection, Engine, create_engine, event, text
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.external.conftest import skip_without_server
from tests.runtime.guards.async_delivery import AsyncDeliverer, swallow_unseen
from tests.runtime.guards.delivery import PROCESSED, Counter, DeliveryResult, Handler, apply, rolled_back
from tests.support.databases import database
from tests.support.generated import ASYNC, Change, generated

GUARD = "_core/guards/guard"
SET = "connection.exec_driver_sql(SET_SAVEPOINT)"
RELEASE = "guard.connection.exec_driver_sql(RELEASE_SAVEPOINT)"
FIND = "SELECT 1 FROM inbox WHERE message_id = :message_id AND consumer = :consumer"


def reading(query: str) -> tuple[Change, ...]:
    """Return the changes that replace the savepoint check with a read of the marker."""
    read = f'guard.connection.execute(__import__("sqlalchemy").text({query!r}), guard.marker).one()'
    return Change(GUARD, SET, "pass"), Change(GUARD, RELEASE, read)


# The status flags come with every response. The lowest bit is SERVER_STATUS_IN_TRANS.
STATUS = (Change(GUARD, RELEASE, "assert guard.dbapi_connection.server_status & 1"),)
MARKER = reading(FIND)
# Matches a marker written by the current transaction or one of its subtransactions.
OWN_MARKER = reading(f"{FIND} AND age(xmin) < 1")


def restarting_transaction(end: str) -> Handler:
    """Return a handler that ends its transaction through the driver, and applies the effect in a new one."""

    def handle(session: Session, message: str) -> None:
        connection = session.connection()
        if connection.dialect.name == "mysql":
            connection.execute(text(f"CALL {end}_and_begin()"))
        else:
            connection.connection.cursor().execute(end)
            connection.connection.cursor().execute("BEGIN")
        apply(session, message)

    return handle


@pytest.mark.parametrize(
    ("driver", "end", "changes", "good", "bad"),
    [
        # The effect is committed without its marker, so a redelivery applies it again.
        ("mysql+pymysql", "ROLLBACK", STATUS, rolled_back(), DeliveryResult("PROCESSED", 1, 0)),
        # The marker was committed before its effect, so a crash in between would lose the message.
        ("mysql+pymysql", "COMMIT", MARKER, DeliveryResult("AtomicityError", 0, 1), PROCESSED),
        ("postgresql+pg8000", "COMMIT", MARKER, DeliveryResult("AtomicityError", 0, 1), PROCESSED),
    ],
)
def test_handler_that_continues_in_another_transaction(
    counter_on: Callable[..., Counter],
    driver: str,
    end: str,
    changes: tuple[Change, ...],
    good: DeliveryResult,
    bad: DeliveryResult,
) -> None:
    on = driver.partition("+")[0]
    engine = create_engine(counter_on(on).engine.url.set(drivername=driver))
    if on == "mysql":
        with engine.begin() as connection:
            connection.exec_driver_sql(f"CREATE PROCEDURE {end}_and_begin() BEGIN {end}; START TRANSACTION; END")
    for package, result in ((generated(), good), (generated(changes=changes), bad)):
        assert counter_on(on, package).deliver(restarting_transaction(end), sessions=sessionmaker(engine)) == result
    engine.dispose()


def test_asyncpg_transaction_status_misses_a_swallowed_error(counter_on: Callable[..., Counter]) -> None:
    """asyncpg reports a failed transaction as open. PostgreSQL then commits nothing, and the message is lost."""
    status = "assert guard.dbapi_connection.driver_connection.is_in_transaction()"
    by_status = Change(GUARD, "self.ask_server(guard)", status)
    for changes, result in (((), rolled_back()), ((by_status,), DeliveryResult("PROCESSED", 0, 0))):
        async_deliverer = AsyncDeliverer(
            counter_on("postgresql", generated(ASYNC, changes=changes)), "postgresql+asyncpg"
        )
        assert async_deliverer.run(swallow_unseen) == [result]


@pytest.fixture
def empty_inbox(tmp_path):
    """Create a database of its own, in which random keys share the only page of the index."""
    with skip_without_server(), database("postgresql", generated(), tmp_path) as engine:
        yield engine


@pytest.mark.slow
def test_concurrent_valid_deliveries(empty_inbox: Engine) -> None:
    """At SERIALIZABLE, rereading the marker locks its index page, which makes unrelated deliveries conflict."""
    for changes, second in ((), "PROCESSED"), (OWN_MARKER, "DatabaseError"):
        first, *others = (Counter(generated(changes=changes), empty_inbox) for _ in range(3))
        url = first.engine.url.set(drivername="postgresql+pg8000")
        engine, statuses = create_engine(url, isolation_level="SERIALIZABLE"), list[str]()

        def deliver(counter: Counter, engine: Engine = engine, statuses: list[str] = statuses) -> None:
            statuses.append(counter.deliver(sessions=sessionmaker(engine)).status)

        def deliver_another(_: Connection, others: list[Counter] = others) -> None:
            if others:
                deliver(others.pop())

        event.listen(engine, "commit", deliver_another)  # runs after the check
        deliver(first)
        assert statuses == ["PROCESSED", second, "PROCESSED"]  # the last to begin is the first to end
        engine.dispose()
