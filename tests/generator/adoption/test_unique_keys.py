"""`adopt` reads the columns of a unique key as the database does, and reports them in full."""

import pytest
import yaml
from sqlalchemy import NullPool, create_engine

from inboxgen.adoption.ddl import read_table
from inboxgen.adoption.live import reflect_table
from inboxgen.model import Dialect
from tests.generator.changes.databases import url_of
from tests.support.repositories import execute

# Most of the columns are named like a function, a type, a collation or a keyword.
COLUMNS = """shop text, event_id text, body jsonb, n int, sent timestamptz, "lower" text, "text" text, "C" text,
    "last" text, "zone" text, "order ref" text, "ID" text, id text"""
INDEXES = {
    "postgresql": [
        ("lower(event_id), shop", ["event_id", "shop"], False),
        ("shop, (body ->> 'event_id')", ["shop", "body"], False),
        ('lower("order ref"), shop', ["order ref", "shop"], False),
        ("(n::text), event_id", ["n", "event_id"], False),
        ("(sent AT TIME ZONE 'utc'), event_id", ["sent", "event_id"], False),
        ('event_id, (lower(event_id) COLLATE "C")', ["event_id"], False),
        ("shop DESC NULLS LAST, event_id", ["shop", "event_id"], True),
        ("ID, shop", ["id", "shop"], True),
    ],
    "mysql": [
        ("event_id(10), shop DESC", ["event_id", "shop"], False),
        ("shop, (lower(event_id))", ["shop", "event_id"], False),
    ],
    "sqlite": [
        ("shop || 'lower', lower(event_id)", ["shop", "event_id"], False),
        ("'shop', event_id", ["shop", "event_id"], True),
    ],
}


@pytest.mark.parametrize("engine", INDEXES)
def test_file_and_database_give_the_columns_of_the_index(engine, request):
    url = url_of(request, engine)
    columns = COLUMNS if engine == "postgresql" else "shop varchar(40), event_id varchar(40), `lower` text"
    statements = [f"CREATE TABLE t ({columns})"]
    statements += [f"CREATE UNIQUE INDEX i{number} ON t ({sql})" for number, (sql, *_) in enumerate(INDEXES[engine])]
    with create_engine(url, poolclass=NullPool).begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
        live = reflect_table(connection, Dialect(engine), "t")
    for table in (live, read_table(";".join(statements), Dialect(engine), None)):
        keys = sorted(table.keys, key=lambda key: key.name)
        assert [(key.columns, key.is_plain) for key in keys] == [case[1:] for case in INDEXES[engine]]


def test_constraint_takes_the_columns_of_its_index(adopt):
    script = """CREATE TABLE t (shop text, event_id text); CREATE UNIQUE INDEX built ON t (shop, event_id);
        ALTER TABLE t ADD CONSTRAINT once PRIMARY KEY USING INDEX built"""
    (key,) = read_table(script, Dialect.POSTGRESQL, None).keys
    assert (key.name, key.columns, key.is_primary) == ("once", ["shop", "event_id"], True)
    assert "expected a unique index of t" in adopt(script.replace("INDEX built ON", "INDEX i ON"), "postgresql").err


def test_error_names_every_column_of_each_index(request, adopt, adopt_live):
    url = url_of(request, "postgresql")
    statements = (
        "CREATE TABLE runs (shop text, subscription_id int, timer_id int, event_id text, day date)",
        "CREATE UNIQUE INDEX ON runs (shop, subscription_id, event_id) WHERE subscription_id IS NOT NULL",
        "CREATE UNIQUE INDEX ON runs (shop, timer_id, event_id)",
        "CREATE UNIQUE INDEX ON runs (timer_id, event_id, day)",
    )
    execute(url, *statements)
    for result in (adopt(";".join(statements), "postgresql"), adopt_live(url, "runs")):
        assert "(shop, subscription_id, event_id) is unique with a filter" in result.err
        assert "(shop, timer_id, event_id) is unique; (timer_id, event_id, day) is unique." in result.err


def test_assumption_names_every_column_of_the_index(adopt):
    result = adopt("CREATE TABLE t (ref text, handler text, PRIMARY KEY (ref, handler))", "postgresql")
    assert "The key is (ref), only because (ref, handler) is unique." in result.err


SEEN = "CREATE TABLE seen (id integer PRIMARY KEY, chat_id bigint, message_id bigint, created_at timestamp{})"


@pytest.mark.parametrize("options", [(), ("--standalone",)])
def test_no_key_is_guessed_without_a_unique_key(adopt, options):
    rejected = adopt(SEEN.format(""), "postgresql", *options)
    assert (rejected.code, rejected.out) == (2, "")
    assert "no unique key shows whether an id also needs a column" in rejected.err
    assert "--key with one of: id, chat_id, message_id. Repeat it for each column" in rejected.err
    followed = adopt(SEEN.format(""), "postgresql", *options, "--key", "chat_id", "--key", "message_id")
    assert list(yaml.safe_load(followed.out)["key"]) == ["chat_id", "message_id"]


def test_a_unique_key_leaves_no_doubt_about_the_scope(adopt):
    result = adopt(SEEN.format(", UNIQUE (message_id)"), "postgresql")
    assert list(yaml.safe_load(result.out)["key"]) == ["message_id"]
    assert "The key is" not in result.err


@pytest.mark.parametrize("options", [(), ("--standalone",)])
def test_missing_unique_key_is_the_first_warning(adopt, options):
    lines = adopt("CREATE TABLE t (event_id varchar(40))", "mysql", "--key", "event_id", *options).err.splitlines()
    assert lines[0].startswith("warning: No unique key on (event_id)")
    assert lines[1].startswith("warning: Case-insensitive")


def test_consumer_is_missed_only_if_there_can_be_several(sqlite_url, adopt, adopt_live):
    assert "warning" not in adopt("CREATE TABLE t (event_id text PRIMARY KEY)", "postgresql").err
    script = "CREATE TABLE t (event_id text NOT NULL UNIQUE, handler text NOT NULL)"
    assert "No consumer in the key" in adopt(script, "sqlite").err
    execute(sqlite_url, script, "INSERT INTO t VALUES ('a', 'billing'), ('b', 'billing')")
    assert "warning" not in adopt_live(sqlite_url, "t").err
    execute(sqlite_url, "INSERT INTO t VALUES ('c', 'email')")
    assert "No consumer in the key" in adopt_live(sqlite_url, "t").err
