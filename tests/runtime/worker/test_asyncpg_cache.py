"""The worker keeps asyncpg's prepared statements on direct connections, unless that could change a stored value."""

import asyncio
from contextlib import ExitStack
from decimal import Decimal
from importlib import import_module
from uuid import uuid4

import pytest
from sqlalchemy import Integer, bindparam, text
from sqlalchemy.ext.asyncio import async_sessionmaker

from tests.benchmarks.round_trips import counting
from tests.runtime.worker.specs import POSTGRESQL_SPEC
from tests.support.command_line import command_engine
from tests.support.generated import generated

CONNECTIONS = 2
INSERT = "INSERT INTO accounts (id) VALUES (:id)"
TYPED_ID = bindparam("id", type_=Integer)
TYPED_INSERT = text(INSERT).bindparams(TYPED_ID)
PRICE = Decimal("19.99")


@pytest.fixture
def package():
    return generated(f"{POSTGRESQL_SPEC}api: async\n")


@pytest.fixture
def start(admin, package, monkeypatch):
    """Provide a function that starts a worker. That runs SQL or a function as a handler, and returns a decision."""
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

        def deliver(work, **parameters):
            async def handle(session, _message):
                if callable(work):
                    await work(session, **parameters)
                else:
                    await session.execute(text(work) if isinstance(work, str) else work, parameters)

            monkeypatch.setattr(handler, "handle", handle)
            delivery = decoding.Delivery(b"{}", {"message_id": str(uuid4())})
            return runner.run(deliveries.handle(async_sessionmaker(engine), "credit", delivery))

        return deliver

    with asyncio.Runner() as runner, ExitStack() as stack:
        yield start


def warm_up(deliver, work, **parameters):
    assert {deliver(work, **parameters).action.name for _ in range(2 * CONNECTIONS)} == {"ACKNOWLEDGE"}


def round_trips(start, url, statement):
    with counting(url) as proxy:
        deliver = start(proxy.url)
        warm_up(deliver, statement, id=1)
        before = proxy.trips
        deliver(statement, id=1)
        return proxy.trips - before


def test_a_delivery_takes_six_round_trips_and_one_more_for_an_uncast_parameter(admin, start):
    """They are BEGIN, DECLARE, the claim, the effect, CLOSE and COMMIT. There is no ping and no reset."""
    assert round_trips(start, admin.engine.url, TYPED_INSERT) == 6
    assert round_trips(start, admin.engine.url, INSERT) == 7


def test_the_url_can_disable_the_cache(admin, start):
    url = admin.engine.url.update_query_dict({"prepared_statement_cache_size": "0"})
    assert round_trips(start, url, TYPED_INSERT) == 10


def test_a_widened_column_gets_whole_values_at_once(admin, start):
    async def insert(session, **row):
        for ending in ("", ";", " -- a comment"):
            await session.execute(text(INSERT + ending), row)
        await session.execute(text(INSERT), [row, row])

    deliver = start()
    warm_up(deliver, insert, id=1)
    admin.execute(text("ALTER TABLE accounts ALTER id TYPE numeric"))
    warm_up(deliver, insert, id=PRICE)
    assert set(admin.scalars(text("SELECT id FROM accounts"))) == {1, PRICE}


def test_each_tenant_gets_the_types_of_its_own_schema(admin, start):
    async def insert(session, tenant, amount):
        connection = await session.connection()
        await connection.exec_driver_sql(f"SET LOCAL search_path = {tenant}")
        for parameter in ("$1", "$1::amount"):
            await connection.exec_driver_sql(f"INSERT INTO ledger VALUES ({parameter})", (amount,))

    deliver = start()
    for tenant, base_type, amount in (("waiting", "integer", 1), ("migrated", "numeric", PRICE)):
        admin.execute(text(f"CREATE SCHEMA {tenant}; CREATE DOMAIN {tenant}.amount AS {base_type}"))
        admin.execute(text(f"CREATE TABLE {tenant}.ledger (amount {base_type})"))
        warm_up(deliver, insert, tenant=tenant, amount=amount)
        assert set(admin.scalars(text(f"SELECT amount FROM {tenant}.ledger"))) == {amount}


def test_a_string_constant_is_converted_for_each_message(admin, start):
    async def insert(session):
        for constant in ("'now'", "$$now$$", "$tag$now$tag$"):
            statement = text(f"INSERT INTO visits VALUES ({constant}, now())")
            await session.execute(statement)
            await session.execute(statement.execution_options(no_parameters=True))

    admin.execute(text("CREATE TABLE visits (stored timestamptz, expected timestamptz)"))
    warm_up(start(), insert)
    assert admin.scalar(text("SELECT bool_and(stored = expected) FROM visits"))


def test_an_uncached_statement_can_stream_a_type_that_asyncpg_must_look_up(admin, start):
    async def read(session):
        rows = await session.stream_scalars(text("SELECT CAST(:moods AS mood[])"), {"moods": ["calm"]})
        assert await rows.all() == [["calm"]]

    admin.execute(text("CREATE TYPE mood AS ENUM ('calm')"))
    warm_up(start(), read)


def test_a_changed_parameter_type_fails_no_message(admin, start):
    deliver = start()
    for column_type, value in (("integer", 1), ("bigint", 2**40), ("uuid", uuid4()), ("text", "1")):
        admin.execute(text(f"ALTER TABLE accounts ALTER id TYPE {column_type} USING NULL"))
        warm_up(deliver, INSERT, id=value)
        warm_up(deliver, "DELETE FROM accounts WHERE id = :id", id=value)


def test_a_changed_result_type_causes_one_retry_in_the_whole_pool(admin, start):
    select = text("SELECT * FROM accounts WHERE id = :id").bindparams(TYPED_ID)
    deliver = start()
    warm_up(deliver, select, id=1)
    admin.execute(text("ALTER TABLE accounts ADD name text"))

    decision = deliver(select, id=1)
    assert decision.action.name == "BACK_OFF"
    assert decision.headers["x-inbox-failures"] == 0
    warm_up(deliver, select, id=1)


def test_deallocate_all_causes_one_retry_in_the_whole_pool(start):
    async def deallocate(session):
        await session.execute(TYPED_INSERT, {"id": 1})
        await session.execute(text("DEALLOCATE ALL"))
        await session.execute(TYPED_INSERT, {"id": 2})

    deliver = start()
    decision = deliver(deallocate)
    assert decision.action.name == "BACK_OFF"
    assert decision.headers["x-inbox-failures"] == 0
    warm_up(deliver, deallocate)
