"""The worker keeps asyncpg's prepared statements on direct connections, and replaces them after a migration."""

import asyncio
from contextlib import ExitStack
from decimal import Decimal
from importlib import import_module
from unittest.mock import Mock
from uuid import uuid4

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from tests.benchmarks.round_trips import counting
from tests.brokers.worker.test_prepared_statements import SPEC, admin
from tests.runtime.operations.command_line import command_engine
from tests.support.generated import generated

__all__ = ["admin"]  # a fixture
CONNECTIONS = 2
INSERT = "INSERT INTO accounts (id) VALUES (:id)"


@pytest.fixture
def package():
    return generated(f"{SPEC}api: async\n")


@pytest.fixture
def clock(package, monkeypatch):
    """Stop the clock by which statements expire."""
    clock = Mock(return_value=0.0)
    monkeypatch.setattr(import_module(f"{package.__name__}._core.worker.asyncpg_cache"), "monotonic", clock)
    return clock


@pytest.fixture
def start(admin, package, clock, monkeypatch):
    """Provide a function that starts a worker. That executes a statement for a new message, and returns a decision."""
    pytest.importorskip("asyncpg")
    admin.execute(text("CREATE TABLE accounts (id integer)"))
    deliveries, decoding, handler = (
        import_module(f"{package.__name__}.{name}") for name in ("deliveries", "decoding", "handlers.credit")
    )

    async def fill_pool(engine):
        for connection in [await engine.connect() for _ in range(CONNECTIONS)]:
            await connection.close()

    def start(url=admin.engine.url):
        engine = command_engine(package, url.set(drivername="postgresql+asyncpg"), concurrency=CONNECTIONS)
        stack.callback(lambda: runner.run(engine.dispose()))
        runner.run(fill_pool(engine))  # The pool then uses its connections in turn.

        def deliver(sql, **parameters):
            async def handle(session, _message):
                await session.execute(text(sql), parameters)

            monkeypatch.setattr(handler, "handle", handle)
            delivery = decoding.Delivery(b"{}", {"message_id": str(uuid4())})
            return runner.run(deliveries.handle(async_sessionmaker(engine), "credit", delivery))

        return deliver

    with asyncio.Runner() as runner, ExitStack() as stack:
        yield start


def warm_up(deliver, sql, **parameters):
    assert {deliver(sql, **parameters).action.name for _ in range(2 * CONNECTIONS)} == {"ACKNOWLEDGE"}


def round_trips(start, url):
    with counting(url) as proxy:
        deliver = start(proxy.url)
        warm_up(deliver, INSERT, id=1)
        before = proxy.trips
        deliver(INSERT, id=1)
        return proxy.trips - before


def test_a_delivery_takes_five_round_trips(admin, start):
    """They are BEGIN, the claim, the effect, the guard's check and COMMIT. There is no ping and no reset."""
    assert round_trips(start, admin.engine.url) == 5


def test_the_url_can_disable_the_cache(admin, start):
    assert round_trips(start, admin.engine.url.update_query_dict({"prepared_statement_cache_size": "0"})) == 8


@pytest.mark.parametrize("sql", [INSERT, f"{INSERT};", f"{INSERT} -- a comment"])
def test_a_widened_column_gets_whole_values_after_a_second(admin, start, clock, sql):
    deliver = start()
    warm_up(deliver, sql, id=1)
    admin.execute(text("ALTER TABLE accounts ALTER id TYPE numeric"))
    clock.return_value += 1
    warm_up(deliver, sql, id=Decimal("19.99"))
    assert set(admin.scalars(text("SELECT id FROM accounts"))) == {1, Decimal("19.99")}


@pytest.mark.parametrize(
    ("sql", "change", "first_value", "later_value", "failures"),
    [
        ("SELECT * FROM accounts WHERE id = :id", "ADD name text", 1, 1, 0),
        # A stale parameter type causes the same errors as a bad value or a bug, so it counts as a failure.
        (INSERT, "ALTER id TYPE bigint", 2**40, 2**40, 1),
        (INSERT, "ALTER id TYPE uuid USING NULL", None, uuid4(), 1),
        ("DELETE FROM accounts WHERE id = :id", "ALTER id TYPE text", None, "1", 1),
    ],
    ids=["result", "encoding", "assignment", "operator"],
)
def test_a_migration_causes_one_retry_in_the_whole_pool(admin, start, sql, change, first_value, later_value, failures):
    deliver = start()
    warm_up(deliver, sql, id=1)
    admin.execute(text(f"ALTER TABLE accounts {change}"))

    decision = deliver(sql, id=first_value)
    assert decision.action.name == ("RETRY" if failures else "BACK_OFF")
    assert decision.headers["x-inbox-failures"] == failures
    warm_up(deliver, sql, id=later_value)
