"""`adopt` does not count a row as processed because of a value that its insert has set."""

import pytest
import yaml

from tests.generator.changes.adopted_table import INSTANT, create
from tests.generator.changes.databases import url_of
from tests.support.repositories import execute

TABLE = "processed_messages"
KEY = ("--key", "message_id")
FITTING = """CREATE TABLE t (id bigserial PRIMARY KEY, message_id uuid NOT NULL, consumer text NOT NULL,
    created_at timestamptz NOT NULL, processed_at timestamptz NOT NULL DEFAULT now(), {})"""


def condition(result):
    assert result.code == 0, result.err
    return yaml.safe_load(result.out)["seed"]["processed"]


@pytest.mark.parametrize(
    ("engine", "definition"),
    [
        ("postgresql", "bigint NOT NULL DEFAULT 0"),
        ("postgresql", "timestamptz NOT NULL DEFAULT '-infinity'"),
        ("postgresql", "timestamptz DEFAULT to_timestamp(0)"),
        ("mysql", "datetime NOT NULL DEFAULT '1970-01-01' ON UPDATE CURRENT_TIMESTAMP"),
        ("mariadb", "datetime NOT NULL DEFAULT 0 COMMENT 'now()'"),
        ("sqlite", "text NOT NULL DEFAULT ''"),
    ],
)
def test_constant_default_leaves_the_condition_empty(engine, definition, request, adopt, adopt_live):
    url = url_of(request, engine)
    script = f"CREATE TABLE seen (event_id int PRIMARY KEY, processed_at {definition})"
    execute(url, script)
    for result in (adopt(script, engine), adopt_live(url, "seen")):
        assert condition(result) is None
        assert "processed_at has the default" in result.out
        assert "`processed:` has no value" in result.err


@pytest.mark.parametrize(("default", "expected"), [("('0001-01-01T00:00:00')", None), ("(sysutcdatetime())", "1 = 1")])
def test_default_in_its_own_statement_on_sql_server(adopt, default, expected):
    script = f"""CREATE TABLE t (EventId int PRIMARY KEY, ProcessedOn datetime2 NOT NULL)
        ALTER TABLE t ADD DEFAULT {default} FOR [ProcessedOn]"""
    assert condition(adopt(script, "mssql")) == expected


@pytest.mark.parametrize(
    ("engine", "definition"),
    [
        ("postgresql", "timestamp NOT NULL DEFAULT (now() AT TIME ZONE 'utc')"),
        ("postgresql", "bigint NOT NULL DEFAULT extract(epoch FROM now())"),
        ("mysql", "datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)"),
        ("mariadb", "timestamp NOT NULL DEFAULT now()"),
        ("sqlite", "text NOT NULL DEFAULT (datetime('now'))"),
        ("sqlite", "integer NOT NULL DEFAULT (strftime('%s', 'now'))"),
    ],
)
def test_table_of_markers_is_seeded_whole_and_the_assumption_is_stated(engine, definition, request, adopt, adopt_live):
    url = url_of(request, engine)
    script = f"CREATE TABLE seen (event_id int PRIMARY KEY, processed_at {definition})"
    execute(url, script, "INSERT INTO seen (event_id) VALUES (1)")
    for result in (adopt(script, engine), adopt_live(url, "seen")):
        assert condition(result) == "1 = 1"
        assert "assumed: A row counts as processed" in result.err


def test_second_time_of_completion_prevents_adoption_in_place(url, adopt, adopt_live):
    engine = url.get_backend_name()
    script = create(engine, more=f", completed_at {INSTANT[engine]}")
    execute(url, script)
    for result in (adopt(script, engine, *KEY), adopt_live(url, TABLE, *KEY)):
        assert condition(result) is None
        assert "Test completed_at for" in result.out
        assert "Other candidates: done_at" in result.out


@pytest.mark.parametrize(
    ("column", "is_in_place"),
    [
        ("applied_at timestamptz", False),
        ("last_handled_utc timestamptz", False),
        ("is_ok boolean", False),
        ("attempts int NOT NULL DEFAULT 0", False),
        ("expires_at timestamptz", True),
        ("event_type text", True),
    ],
)
def test_other_columns_matter_if_the_insert_sets_the_time(adopt, column, is_in_place):
    result = adopt(FITTING.format(column), "postgresql", *KEY)
    assert ("seed" not in yaml.safe_load(result.out)) == is_in_place
    assert is_in_place or condition(result) is None


@pytest.mark.parametrize("value", ["1970-01-01 00:00:00", "9999-12-31 00:00:00"])
def test_stored_placeholder_leaves_the_condition_empty(url, adopt_live, value):
    engine = url.get_backend_name()
    insert = (
        f"INSERT INTO {TABLE} (message_id, handler, created_at, done_at) VALUES ('{{}}', 'a', '2024-03-05', '{{}}')"
    )
    execute(url, create(engine), insert.format("m1", "2024-03-05 10:00:00.0190"))
    assert "seed" not in yaml.safe_load(adopt_live(url, TABLE, *KEY).out)
    execute(url, insert.format("m2", value))
    assert condition(adopt_live(url, TABLE, *KEY)) is None


def test_null_despite_a_default_is_not_counted(url, adopt_live):
    execute(url, "CREATE TABLE seen (event_id int PRIMARY KEY, processed_at timestamp NULL DEFAULT CURRENT_TIMESTAMP)")
    assert condition(adopt_live(url, "seen")) == "processed_at IS NOT NULL"
    execute(url, "INSERT INTO seen VALUES (1, NULL)")
    assert condition(adopt_live(url, "seen")) is None
