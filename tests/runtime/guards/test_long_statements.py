"""The guards read a statement in linear time.

Python cannot count the steps of a pattern. Each statement here is so long that it takes a fraction of a second in
linear time, and many minutes in quadratic time.
"""

import pytest

from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.postgresql import PostgreSQL
from inboxgen.runtime.claims.request_session import WRITE, _writes_and_settings
from inboxgen.runtime.claims.sql_text import may_write, parse_savepoint
from inboxgen.runtime.claims.sqlite import SQLite

DATABASES = {
    "mysql": MySQL(drivers=["pymysql"]),
    "postgresql": PostgreSQL(drivers=["psycopg"]),
    "sqlite": SQLite(drivers=["pysqlite"]),
    "mssql": SQLServer(drivers=["pyodbc"]),
}
REPEATS = 100_000
each_database = pytest.mark.parametrize("database", DATABASES.values(), ids=DATABASES)


@each_database
@pytest.mark.parametrize("end", ["", ";"])
def test_case_with_many_branches(database, end):
    sql = f"UPDATE users SET score = CASE id {'WHEN 1 THEN 7 ' * REPEATS}END{end}"
    assert (database.ending_command(sql), database.lasting_command(sql)) == (None, None)
    assert database.ending_command(f"{sql}; COMMIT") == "COMMIT"


def test_other_patterns_on_a_case_with_many_branches():
    sql = f"UPDATE users SET score = CASE id {'WHEN 1 THEN 7 ' * REPEATS}END"
    assert (may_write(sql), parse_savepoint(sql), _writes_and_settings(sql)) == (True, None, {WRITE})


@pytest.mark.parametrize(
    ("sql", "command"),
    [
        ("IF 1 THEN COMMIT; END IF", "COMMIT"),
        ("IF 0 THEN DO 1; ELSE COMMIT; END IF", "COMMIT"),
        (f"IF 1 THEN ALTER TABLE t {'ADD COLUMN a INT NOT NULL ' * 9}; END IF", "ALTER"),
        ("SELECT CASE WHEN a THEN backup ELSE 0 END FROM t;", None),
    ],
)
def test_a_branch_on_mysql(sql, command):
    assert DATABASES["mysql"].ending_command(sql) == command


@pytest.mark.parametrize("name", ["postgresql", "sqlite"])
def test_routine_that_never_ends(name):
    assert DATABASES[name].ending_command(f"CREATE TRIGGER t {'BEGIN ' * REPEATS}; COMMIT") == "COMMIT"


def test_padding_after_a_rollback_on_sql_server():
    assert DATABASES["mssql"].ending_command(f"ROLLBACK TRAN a {' ' * 5 * REPEATS} SELECT 1") == "ROLLBACK"


def test_many_calls_of_set_config():
    sql = "SELECT " + "set_config('app.a', 'b', false), " * REPEATS
    is_lasting = DATABASES["postgresql"].is_lasting_call
    assert not is_lasting(f"{sql} 1", ())
    assert is_lasting(f"{sql} set_config('role', 'b', false)", ())


@pytest.mark.parametrize("comment", ["", "/* next */ ", "-- next\n", "# next\n"])
def test_script_of_many_function_calls(comment):
    # Only MySQL has "#" comments, so a later statement that starts with one may be a write.
    expected = {"SELECT PAY", WRITE} if comment.startswith("#") else {"SELECT PAY"}
    assert _writes_and_settings(f"SELECT pay(1); {comment}" * REPEATS + "SELECT count(a) FROM t") == expected


def test_script_of_many_statements_that_are_commented_out():
    assert _writes_and_settings("-- SET a = 1;\n" * REPEATS + "DELETE FROM t; SET b = 1") == {WRITE, "SET B"}


@pytest.mark.parametrize(
    "harmless",
    [
        "SET lock_timeout = 1; " * REPEATS + "SELECT now(6)",
        "SET " + "wait_timeout = 1, " * REPEATS + "wait_timeout = 1",
        "SET lock_timeout" + " " * 5 * REPEATS + "= 1" + " " * 5 * REPEATS,
        "SELECT concat(" + "'a', 11, " * REPEATS + "1)",
        "SELECT now(6)" + " " * 5 * REPEATS,
    ],
    ids=["statements", "settings", "padded setting", "arguments", "padded query"],
)
def test_long_statement_that_is_harmless_until_its_end(harmless):
    assert not _writes_and_settings(harmless)
    assert _writes_and_settings(f"{harmless}, @tenant := 1") - {WRITE}


def test_values_that_look_like_comments():
    rows = ", ".join(["('12;#Ann')"] * REPEATS)
    assert _writes_and_settings(f"INSERT INTO t VALUES {rows}") == {WRITE}


@pytest.mark.parametrize("start", ["--", "#", "/*"])
def test_setting_after_a_string_that_looks_like_a_comment(start):
    assert "SET SEARCH_PATH" in _writes_and_settings(f"SELECT 'a;{start}'; SET search_path = acme")
