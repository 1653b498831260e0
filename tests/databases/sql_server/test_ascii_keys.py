"""SQL Server converts a varchar column that is compared with an N'' literal, and can then read the whole index."""

import re
from importlib import import_module
from unittest.mock import Mock

import pytest
import sqlalchemy as sa

from tests.databases.sql_server.application import EVERY_OPTION, Application
from tests.support.generated import generated

KEY = "key: {topic: ascii(40), name: string(40)}\n"
SEED = "seed: {table: old, page_by: [id], key: {topic: topic, name: name}, consumer: handler, processed: 1 = 1}\n"
STANDALONE = f"inbox: orders\nruntime: none\ndialects: [mssql]\n{KEY}consumers: [credit]\n"
# A cast of `name`, or a short one of `topic`, would merge some of these.
KEYS = [("a", "é"), ("a", "e"), ("a", "?"), ("a", "東"), ("A", "e"), ("a" * 40, "e"), ("a" * 39, "e"), ("a'b", "e")]


def keys_of(package):
    return [package.MessageKey(topic=topic, name=name) for topic, name in KEYS]


def assert_only_varchar_is_cast(database):
    """Check every statement that arrived. pymssql sends the values as part of the text."""
    sql = "\n".join(sql for sql, _ in database.batches())
    operands = r"\[{}\] (?:= |IN \()(CAST\(N'|N'|')"
    assert set(re.findall(operands.format("topic"), sql)) == {"CAST(N'"}
    assert set(re.findall(operands.format("(?:name|consumer|entity)"), sql)) == {"N'"}
    assert not re.search(r"VARCHAR\(8000\)\), N'", sql)
    assert set(re.findall(r"' AS VARCHAR\((\d+)\)", sql)) == {"8000"}  # A shorter cast could truncate a key.


@pytest.fixture
def app(new_bench, monkeypatch, capsys):
    def get_columns(inspector, table, schema):
        return [{"name": name} for (name,) in app.database.query("SELECT name FROM pragma_table_info(?)", table)]

    monkeypatch.setattr(sa.Inspector, "get_columns", get_columns)  # The stand-in has no catalog views.
    app = Application(new_bench("pymssql", generated(EVERY_OPTION + KEY + SEED)), monkeypatch, capsys)
    keys = keys_of(app.package)
    app.key = lambda number=1: keys[number]
    yield app
    assert_only_varchar_is_cast(app.database)


@pytest.mark.parametrize("consumer", ["billing", "shipping", "email"])
def test_deliveries_keep_similar_keys_apart(app, consumer):
    def deliver_all():
        handlers = [Mock(return_value=app.order(name) if consumer == "billing" else None) for _, name in KEYS]
        return [app.consume(consumer, number, handler, version=number) for number, handler in enumerate(handlers)]

    first, second = deliver_all(), deliver_all()
    assert [handled.outcome.name for handled in first + second] == ["PROCESSED"] * 8 + ["DUPLICATE"] * 8
    if consumer == "billing":
        assert [handled.result.name for handled in second] == [name for _, name in KEYS]


def test_a_batch_keeps_similar_keys_apart(app, monkeypatch):
    monkeypatch.setattr(app.module("handlers.report"), "handle_batch", Mock(return_value=None))
    deliveries = [(key, app.order()) for key in keys_of(app.package)]
    app.package.consume_report_batch(app.sessions, deliveries[::2])
    results = app.package.consume_report_batch(app.sessions, deliveries)
    assert [result.outcome.name for result in results] == ["DUPLICATE", "PROCESSED"] * 4


def test_a_failure_and_the_commands_find_their_marker(app):
    app.consume("billing", 1, Mock(return_value=app.order()))
    body = b'{"name": "other", "version": 1}'
    app.package.record_failure(app.sessions, "billing", app.key(1), body, {}, ValueError("no stock"))
    assert "Invoicing: applied at" in app.command("why a e", exit_code=1)
    assert "ASCII" in app.command("why à e", exit_code=2)


def test_seed_finds_the_stored_markers(app):
    app.consume("shipping", 1)
    app.database.query("CREATE TABLE old (id INTEGER PRIMARY KEY, topic, name, handler)")
    for key in KEYS:
        app.database.query("INSERT INTO old (topic, name, handler) VALUES (?, ?, 'shipping')", *key)
    app.database.script("OFFSET 999 ROWS", [])  # SQLite lacks this clause. No row ends the first page early.
    app.command("seed")
    assert sorted(app.database.query("SELECT topic, name FROM inbox")) == sorted(KEYS)


def test_a_standalone_inbox_keeps_similar_keys_apart(new_bench, driver):
    package = generated(STANDALONE)
    import_module(f"{package.__name__}.handlers.credit").handle = Mock(return_value=None)
    bench = new_bench(driver, package)
    sessions = bench.sessions()
    outcomes = [package.consume_credit(sessions, key, {}).outcome.name for key in keys_of(package) * 2]
    assert outcomes == ["PROCESSED"] * 8 + ["DUPLICATE"] * 8
    if driver == "pymssql":
        assert_only_varchar_is_cast(bench.database)
