"""`run` rejects a marker table that provably cannot deduplicate, and starts on any other."""

import logging
from importlib import import_module

import pytest

from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import give, role, run
from tests.runtime.inbox.shop import ASYNC_DRIVERS
from tests.support.databases import database
from tests.support.generated import generated

SYNC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit]
dead_letters: true
broker: {kind: rabbitmq, client: pika}
"""
ASYNC = SYNC.replace("pika", "faststream") + "api: async\n"
PER_TENANT = SYNC.replace(", sqlite, mysql, mariadb", "") + "table: {schema: per-tenant}\n"
MYSQL = ("mysql", "mariadb")
DATABASES = ("sqlite", "postgresql", *MYSQL)
KEY = "ix_inbox_message_id_consumer"


def drop_key(on):
    return f"DROP INDEX {KEY} ON inbox" if on in MYSQL else f"DROP INDEX {KEY}"


@pytest.fixture
def spec():
    return SYNC


@pytest.fixture
def engine(on, spec, request, tmp_path):
    request.getfixturevalue(f"{on}_url")  # Skips the test without the server.
    with database(on, generated(spec), tmp_path) as engine:
        yield engine


@pytest.fixture
def start(on, spec, engine, call, monkeypatch, caplog):
    """Provide a function that runs `run`, which exits with 0 where it would connect to the broker."""
    pytest.importorskip("faststream.rabbit" if spec is ASYNC else "pika")
    package = generated(spec)
    command = type(import_module(f"{package.__name__}.operations.run").COMMAND)

    async def stop(*_):
        pass

    monkeypatch.setattr(command, "_serve_until_signal", stop if spec is ASYNC else lambda *_: None)
    monkeypatch.setattr(f"{command.__module__}.forward_client_errors", lambda *_: None)
    caplog.set_level(logging.INFO)

    def start(*arguments, url=engine.url):
        caplog.clear()
        if spec is ASYNC:
            url = url.set(drivername=ASYNC_DRIVERS[on])
        return call(package, url, "run", "credit", "--broker", "unused", *arguments)

    return start


@pytest.mark.parametrize("spec", [SYNC, ASYNC], ids=["sync", "async"])
@pytest.mark.parametrize("on", DATABASES)
def test_a_missing_key_stops_the_worker_until_its_fix_has_run(on, engine, start, caplog):
    run(engine, [drop_key(on), "CREATE UNIQUE INDEX useless ON inbox (message_id, consumer, received_at)"])
    result = start()
    assert result.code == 3
    assert "cannot deduplicate messages. key: table inbox needs a unique key on (message_id, consumer)" in result.err
    run(engine, [result.err.rpartition(". ")[2]])
    assert start().code == 0
    assert caplog.messages == []


@pytest.mark.parametrize(("on", "storage"), [("mysql", "MyISAM"), ("mariadb", "Aria")])
def test_only_the_marker_table_needs_transactions(engine, storage, start):
    run(engine, [f"ALTER TABLE orders_dead_letters ENGINE={storage}"])
    assert start().code == 0
    # MyISAM limits a key to 1,000 bytes.
    run(engine, [f"ALTER TABLE inbox MODIFY consumer varchar(50) NOT NULL, ENGINE={storage}"])
    result = start()
    assert result.code == 2
    assert f"table inbox must use InnoDB, but uses {storage}" in result.err and "ENGINE=InnoDB" in result.err


@pytest.mark.parametrize("on", MYSQL)
def test_a_collation_that_merges_ids_is_logged(engine, start, caplog):
    run(engine, ["ALTER TABLE inbox CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci"])
    assert start().code == 0
    (record,) = caplog.records
    assert record.levelname == "ERROR"
    assert "the collation of inbox.message_id treats different values as equal" in record.message


REORDERED = "{drop}; CREATE UNIQUE INDEX own ON inbox (consumer, message_id); CREATE INDEX {key} ON inbox (consumer)"
VIEW = "ALTER TABLE inbox RENAME TO markers; CREATE VIEW inbox AS SELECT * FROM markers"


@pytest.mark.parametrize(
    ("on", "change"),
    [
        *((on, change) for on in DATABASES for change in (REORDERED, VIEW)),
        ("postgresql", "ALTER TABLE inbox SET UNLOGGED"),
        ("mariadb", "ALTER TABLE inbox ADD SYSTEM VERSIONING"),
        ("mariadb", "{drop}; CREATE UNIQUE INDEX {key} ON inbox (message_id(50))"),
        ("mysql", "{drop}; CREATE UNIQUE INDEX {key} ON inbox ((SHA2(message_id, 256)), consumer)"),
    ],
)
def test_a_table_that_only_probe_rejects(on, change, engine, start, caplog):
    run(engine, change.format(drop=drop_key(on), key=KEY).split("; "))
    assert start().code == 0
    assert "could not check" not in caplog.text


@pytest.mark.parametrize("on", DATABASES)
def test_a_missing_column_or_table_does_not_stop_the_worker(engine, start, caplog):
    for change in ("ALTER TABLE inbox RENAME COLUMN message_id TO event_id", "DROP TABLE inbox"):
        run(engine, [change])
        assert start().code == 0
        assert "could not check the marker table's" in caplog.text


@pytest.mark.parametrize("on", MYSQL)
def test_privileges_decide_whether_a_missing_key_is_provable(on, engine, start):
    counter = Counter(generated(SYNC), engine)
    columns = "message_id, consumer, received_at, processed_at"
    with role(counter) as user:
        give(counter, user, [f"GRANT SELECT ({columns}), INSERT ({columns}) ON inbox"])
        assert start(url=user.url).code == 0
        give(counter, user, ["GRANT SELECT, INSERT ON inbox"])
        run(engine, [drop_key(on)])
        assert "cannot deduplicate" in start(url=user.url).err


@pytest.mark.parametrize(("on", "spec"), [("postgresql", PER_TENANT)], ids=["postgresql"])
def test_the_selected_tenant_is_checked(engine, start):
    run(engine, ["CREATE SCHEMA acme", "CREATE TABLE acme.inbox (LIKE inbox)"])
    assert start().code == 0
    assert 'ON "acme"."inbox"' in start("--schema", "acme").err
