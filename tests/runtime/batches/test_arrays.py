"""On PostgreSQL, a batch of any size is claimed with one statement, which has an array for each column."""

import asyncio
from contextlib import contextmanager
from importlib import import_module
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.sql.statements import runtime_statements
from tests.benchmarks.round_trips import counting
from tests.runtime.batches.shop import SPEC, Shop
from tests.runtime.batches.specs import EVERY_TYPE
from tests.support.generated import generated
from tests.support.sequences import cache_sequences

DRIVERS = ["psycopg", "psycopg2", "pg8000", "asyncpg"]
# For a batch of new messages: BEGIN, the first claim, the other claims, a savepoint and COMMIT. psycopg2 and pg8000
# close the hold's cursor separately, and pg8000 takes three round trips for a statement with parameters. psycopg sends
# the first two together.
MOST_ROUND_TRIPS = {"psycopg": 4, "psycopg2": 6, "pg8000": 13, "asyncpg": 7}
TEXTS = ["a,b", "{a}", '"a"', '","', "a'b", "\\", "a\\", "\\x41", "a b", "a\tb", "%s", ":a", "$1", "é表😀", "x" * 40]
TEXTS += ["NULL", "null", "Null"]
BYTES = [b"\x00\x01", b"\\", b'"', b"NULL", b"{,}", b"\xff" * 8]
NUMBERS = [-(2**63), 1, 2**63 - 1]


@pytest.fixture
def shop(shop_on):
    return shop_on("postgresql", spec=EVERY_TYPE)


@contextmanager
def connected(spec, driver, url):
    """Yield a package, an engine, and a function that delivers a batch and returns the outcomes."""
    is_async = driver == "asyncpg"
    package = generated(f"{spec}api: async\n" if is_async else spec)
    url = url.set(drivername=f"postgresql+{driver}")
    engine = create_async_engine(url) if is_async else sa.create_engine(url)
    sessions = async_sessionmaker(engine) if is_async else sessionmaker(engine)

    with asyncio.Runner() as runner:
        result_of = runner.run if is_async else lambda result: result

        def deliver(consumer, keys, message=None):
            handlers = import_module(f"{package.__name__}.handlers.{consumer}")
            handlers.handle = lambda *_: asyncio.sleep(0) if is_async else None
            consume = getattr(package, f"consume_{consumer}_batch")
            return [end.outcome.name for end in result_of(consume(sessions, [(key, message) for key in keys]))]

        try:
            yield package, engine.sync_engine if is_async else engine, deliver
        finally:
            result_of(engine.dispose())


def record_statements(engine):
    sent = []
    sa.event.listen(engine, "before_cursor_execute", lambda *call: sent.append(call[2]))
    return sent


def keys_with(package, texts):
    token = uuid4()
    return [
        package.MessageKey(
            name=text, number=NUMBERS[n % len(NUMBERS)], raw=BYTES[n % len(BYTES)], token=token, long_name=text
        )
        for n, text in enumerate(texts)
    ]


def stored_keys(package, engine, consumer, token):
    """Return the keys in the order of their insertion."""
    marker = package.Marker
    query = sa.select(marker.name, marker.number, marker.raw, marker.token, marker.long_name).order_by(marker.id)
    with engine.connect() as connection:
        return list(map(tuple, connection.execute(query.filter_by(consumer=consumer, token=token))))


@pytest.mark.parametrize(("consumer", "changed"), [("credit", "DUPLICATE"), ("checked", "MISMATCH")])
@pytest.mark.parametrize("driver", DRIVERS)
def test_keys_are_stored_unchanged_in_key_order_and_found_again(shop, driver, consumer, changed):
    with connected(EVERY_TYPE, driver, shop.engine.url) as (package, engine, deliver):
        keys = keys_with(package, TEXTS)
        sent = record_statements(engine)
        assert deliver(consumer, keys, package.Credit(amount=1)) == ["PROCESSED"] * len(keys)
        assert deliver(consumer, keys, package.Credit(amount=2)) == [changed] * len(keys)
    expected = sorted(tuple(key.columns().values()) for key in keys)
    assert stored_keys(package, shop.engine, consumer, keys[0].token) == expected
    # Retries in smaller batches would hide a key that an array fails to carry.
    assert sum(sql.startswith("INSERT") for sql in sent) == 3
    assert sum(sql.startswith("SELECT") and "unnest" in sql for sql in sent) == 1


def test_a_large_batch_with_composite_keys_finds_all_its_duplicates(shop):
    with connected(EVERY_TYPE, "psycopg", shop.engine.url) as (package, engine, deliver):
        keys = keys_with(package, [f"{number:03}" for number in range(300)])
        deliver("credit", keys[1::2])
        sent = record_statements(engine)
        assert deliver("credit", keys) == ["PROCESSED", "DUPLICATE"] * 150
    assert [sql.split()[0] for sql in sent if "unnest" in sql] == ["INSERT", "SELECT", "INSERT"]


def round_trips(driver, url, size, duplicates):
    """Count the round trips of a batch with an idle handler, once the driver has prepared its statements."""
    with counting(url) as proxy, connected(SPEC, driver, proxy.url) as (package, _, deliver):
        for _ in range(8):
            prefix = uuid4().hex
            keys = [package.MessageKey(message_id=f"{prefix} {number:04}") for number in range(size)]
            deliver("credit", keys[size - duplicates :])
            before = proxy.trips
            outcomes = deliver("credit", keys)
            assert outcomes == ["PROCESSED"] * (size - duplicates) + ["DUPLICATE"] * duplicates
        return proxy.trips - before


@pytest.mark.parametrize("driver", DRIVERS)
def test_round_trips_do_not_depend_on_the_size_of_a_batch(isolated_on, driver):
    engine = isolated_on("postgresql").engine
    cache_sequences(engine)
    url = engine.url
    assert round_trips(driver, url, 135, 0) == round_trips(driver, url, 2, 0) <= MOST_ROUND_TRIPS[driver]
    assert round_trips(driver, url, 135, 135) == round_trips(driver, url, 2, 2)


def test_a_value_that_is_too_long_is_rejected_instead_of_truncated(shop_on):
    """MessageKey rejects such a value, so the test calls the statement directly."""
    shop = shop_on("postgresql")
    with shop.engine.connect() as connection, pytest.raises(sa.exc.DataError, match="too long"):
        shop.package.batches.STATEMENTS.claim_all(connection, "credit", [("x" * 101,)])


def test_a_schema_map_applies_to_the_claim_and_the_lookup(shop_on):
    default = shop_on("postgresql")
    schema = f"tenant_{default.batch}"
    tenant = Shop(default.package, default.engine.execution_options(schema_translate_map={None: schema}))
    with tenant.engine.begin() as connection:
        connection.execute(sa.schema.CreateSchema(schema))
        tenant.package.Marker.metadata.create_all(connection)
    messages = sorted(tenant.messages(4))
    assert tenant.deliver(messages[1:], lambda *_: None) == ["PROCESSED"] * 3
    assert tenant.deliver(messages, lambda *_: None) == ["PROCESSED"] + ["DUPLICATE"] * 3
    assert sorted(tenant.markers) == messages
    assert not Shop(default.package, default.engine, batch=tenant.batch).markers


def test_a_distributed_table_is_claimed_without_arrays(shop_on, tmp_path):
    """create_all() makes an ordinary table, so this needs no Citus."""
    spec = """
inbox: orders
dialects: [postgresql]
key: {message_id: string(100)}
table: {distribute: {by: message_id}}
consumers: {credit: {batch: each}}
"""
    shop = shop_on("postgresql", spec=spec)
    sent = record_statements(shop.engine)
    messages = sorted(shop.messages(6))
    assert shop.deliver(messages[3:]) == ["PROCESSED"] * 3
    assert shop.deliver(messages) == ["PROCESSED"] * 3 + ["DUPLICATE"] * 3
    assert shop.processed_exactly(messages)
    (tmp_path / "orders.yaml").write_text(spec)
    shown = runtime_statements(load(tmp_path / "orders.yaml"), Dialect.POSTGRESQL).values()
    assert not [sql for sql in (*sent, *shown) if "[]" in sql]


def test_no_keys_need_no_lookup(shop):
    statements = shop.package.batches.STATEMENTS
    assert not list(statements.find_all(statements.inbox.backends["postgresql"].database, "credit", []))
