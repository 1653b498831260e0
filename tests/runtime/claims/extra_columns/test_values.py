"""No value of an extra column fails a message, and ordinary text is stored unchanged."""

from contextlib import contextmanager
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from inboxgen.spec import load
from tests.runtime.caller.conftest import ALL_DRIVERS, connect
from tests.runtime.claims.extra_columns.harness import EVERY_CONSUMER, SPEC, WAYS, Deliverer
from tests.runtime.claims.extra_columns.values import STORED
from tests.support.databases import database
from tests.support.generated import generated


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("driver", ALL_DRIVERS)
def test_every_value_is_stored_and_the_first_stays(driver, way, engine_on, monkeypatch):
    observer, drivername, is_async = connect(driver, engine_on, monkeypatch)
    inbox = Deliverer(observer, way, drivername, is_async)
    keys = [inbox.key(value, class_="payment") for value, _ in STORED]
    assert inbox.deliver(*keys) == [True] * len(keys)
    copies = [inbox.key("other", key.message_id) for key in keys]
    assert inbox.deliver(*copies) == [False] * len(keys)
    assert inbox.stored(*keys) == [text for _, text in STORED]
    assert set(inbox.stored(*keys, field="class_")) == {"payme"}


@pytest.mark.parametrize("server", ["postgresql", "sqlite", "mysql"])
def test_standalone_package_for_one_database(server, engine_on):
    spec = SPEC.replace("postgresql, sqlite, mysql, mariadb", server)
    inbox = Deliverer(engine_on(server), "standalone claim", spec=spec)
    keys = [inbox.key(value) for value, _ in STORED]
    assert all(inbox.deliver(*keys))
    assert inbox.stored(*keys) == [text for _, text in STORED]


@pytest.mark.parametrize("way", ["consume", "batch", "external", "block"])
def test_partitioned_table(way, engine_on, tmp_path):
    engine_on("postgresql")
    spec = SPEC + "table: {partition: {by: message_id, count: 2}}\n"
    (tmp_path / "orders.yaml").write_text(spec + EVERY_CONSUMER)
    with database("postgresql", generated(spec + EVERY_CONSUMER), tmp_path) as engine:
        with engine.begin() as connection:
            connection.exec_driver_sql("DROP TABLE inbox")  # The model does not describe the partitions.
            for statement in create_statements(load(tmp_path / "orders.yaml"), Dialect.POSTGRESQL):
                connection.execution_options(no_parameters=True).exec_driver_sql(statement)
        inbox = Deliverer(engine, way, spec=spec)
        keys = [inbox.key(f"type {number}") for number in range(5)]
        assert inbox.deliver(*keys, inbox.key("other", keys[0].message_id)) == [True] * 5 + [False]
        assert inbox.stored(*keys) == [key.event_type for key in keys]
        with engine.connect() as connection:
            assert connection.scalar(sa.text("SELECT relkind FROM pg_class WHERE relname = 'inbox'")) == "p"


@contextmanager
def encoded_database(server, encoding, client_encoding):
    name = f"inboxgen_{uuid4().hex}"
    with server.execution_options(isolation_level="AUTOCOMMIT").connect() as owner:
        owner.exec_driver_sql(f"CREATE DATABASE {name} ENCODING '{encoding}' LOCALE 'C' TEMPLATE template0")
        engine = sa.create_engine(server.url.set(database=name, query={"client_encoding": client_encoding}))
        try:
            generated(SPEC + EVERY_CONSUMER).Marker.metadata.create_all(engine)
            yield engine
        finally:
            engine.dispose()
            owner.exec_driver_sql(f"DROP DATABASE {name} WITH (FORCE)")


@pytest.mark.parametrize(("encoding", "client"), [("LATIN1", "UTF8"), ("UTF8", "LATIN1"), ("SQL_ASCII", "UTF8")])
def test_postgresql_with_a_narrower_encoding(encoding, client, engine_on):
    with encoded_database(engine_on("postgresql"), encoding, client) as engine:
        for way in WAYS:
            inbox = Deliverer(engine, way)
            keys = [inbox.key("東京の支払い"), inbox.key("paid"), inbox.key("😀")]
            assert all(inbox.deliver(*keys))
            assert inbox.stored(*keys) == [r"\u6771\u4eac", "paid", r"\U0001f600"]


@pytest.mark.parametrize(("encoding", "stored"), [("UTF8", "東"), ("LATIN1", r"\u6771")])
def test_a_standalone_batch_queries_the_encodings_once(encoding, stored, engine_on):
    package = generated(SPEC + "runtime: none\ntransaction: caller\nconsumers: {credit: {batch: whole}}\n")
    statements = []
    with encoded_database(engine_on("postgresql"), encoding, "UTF8") as engine, Session(engine) as session:
        sa.event.listen(engine, "before_cursor_execute", lambda *call: statements.append(call[2]))
        for value, queries in (("paid", 0), ("東", 1)):
            keys = [package.MessageKey(message_id=uuid4().hex, event_type=value, class_=value) for _ in range(3)]
            with package.claim_credit_batch(session, [(key, key) for key in keys]) as new:
                assert new == keys
            assert sum("server_encoding" in statement for statement in statements) == queries
        assert sorted(session.scalars(sa.select(package.Marker.event_type))) == sorted(["paid", stored] * 3)


def test_ascii_values_need_no_query_of_the_encodings(engine_on):
    statements = []

    def record(statement, **_):
        statements.append(statement)

    sa.event.listen(sa.Engine, "before_cursor_execute", record, named=True)
    try:
        for way in WAYS:
            inbox = Deliverer(engine_on("postgresql"), way)
            assert all(inbox.deliver(inbox.key("paid"), inbox.key(None)))
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", record)
    assert any("event_type" in statement for statement in statements)
    assert not any("server_encoding" in statement for statement in statements)


@pytest.mark.parametrize("server", ["mysql", "mariadb"])
def test_longest_columns_fit_in_a_row(server, engine_on, tmp_path):
    """Sixteen columns of 63 characters stay in the page. The others add up to the limit on characters."""
    engine_on(server)
    for lengths in ([63] * 16, [250] * 16, [4000]):
        columns = ", ".join(f"value_{number}: string({length})" for number, length in enumerate(lengths))
        spec = f"inbox: wide\ndialects: [{server}]\nkey: {{message_id: string(568)}}\nextra_columns: {{{columns}}}\n"
        package = generated(spec + EVERY_CONSUMER)
        with database(server, package, tmp_path) as engine:
            values = {f"value_{number}": "😀" * 5000 for number in range(len(lengths))}
            key = package.MessageKey(message_id="😀" * 568, **values)
            inbox = Deliverer(engine, "external", spec=spec)
            assert inbox.deliver(key) == [True]
            assert inbox.stored(key, field="value_0") == ["😀" * lengths[0]]
