"""Scanning a statement takes linear time, and memory in proportion to its size.

No test reads a clock. A statement of `RESCANNED` takes about a second in linear time, and hours in quadratic time.
"""

import re
import tracemalloc

import pytest

from inboxgen.runtime.claims import other_sessions, sql_text
from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.runtime.claims.database import COMMENTS
from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.postgresql import PostgreSQL
from inboxgen.runtime.claims.sqlite import SQLite
from inboxgen.runtime.decoding.forms import _PARAMETER
from inboxgen.runtime.webhooks.handshakes import _SLACK_SSL_CHECK
from inboxgen.runtime.worker.logs import _BYTES_LITERAL

DATABASES = [
    MySQL(drivers=["pymysql"]),
    PostgreSQL(drivers=["psycopg"]),
    SQLite(drivers=["pysqlite"]),
    SQLServer(drivers=["pyodbc"]),
]
SCANNERS = {
    **{f"{database.names[0]} ending": database.ending_command for database in DATABASES},
    **{f"{database.names[0]} cleanup": database.syntax.is_cleanup for database in DATABASES},
    "may_write": sql_text.may_write,
    "may_generate_id": sql_text.may_generate_id,
    "last_id_call": sql_text.last_id_call,
    "parse_savepoint": sql_text.parse_savepoint,
    "other sessions": lambda sql: other_sessions._COMMENT_OR_QUOTED.sub(" ", sql),
    "is_own": Classifier(tables=("inbox",)).is_own,
}
# These words get a statement past the scanners' quick filters.
KEYWORDS = " -- COMMIT LASTVAL"
TEXT = "kind_regards" * 10_000
LONG_PARTS = {
    "string": f"SELECT '{TEXT}'",
    "doubled quotes": f"""SELECT E'{TEXT.replace("_", "''")}'""",
    "escapes": f"SELECT E'{TEXT.replace('_', r'\n')}'",
    "quoted name": f'SELECT "{TEXT}"',
    "bracketed name": f"SELECT [{TEXT.replace('_', ']]')}]",
    "comment": f"/* {TEXT.replace('_', '*')} */ SELECT 1",
    "whitespace": f"{' ' * len(TEXT)}SELECT 1",
    "branch": f"SELECT CASE WHEN a THEN {TEXT} END",
}
REPEATS = 200_000
RESCANNED = {
    "comment starts after an escaped quote": r"SELECT 'it\'s'" + ", '/* a'" * REPEATS,
    "dollar quotes after an escaped quote": r"SELECT 'it\'s'" + "".join(f", ' $a{n}$'" for n in range(REPEATS)),
    "escaped quotes in an unclosed string": "SELECT '" + r"a\'" * REPEATS + ', "' + r"a\"" * REPEATS,
    "unclosed brackets": "SELECT " + "[a " * REPEATS,
}


def peak_memory(scan, text):
    scan(text[:20])  # This compiles its patterns.
    tracemalloc.start()
    try:
        scan(text)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("part", LONG_PARTS)
def test_long_part_needs_little_memory(part):
    sql = LONG_PARTS[part] + KEYWORDS
    ratios = {name: peak_memory(scan, sql) // len(sql) for name, scan in SCANNERS.items()}
    assert {name: ratio for name, ratio in ratios.items() if ratio > 10} == {}


@pytest.mark.parametrize(
    ("pattern", "text"),
    [
        (_PARAMETER, f'; name="{TEXT}"'),
        (_BYTES_LITERAL, f"b'{TEXT}'"),
        (_SLACK_SSL_CHECK, b"a=&" * 40_000 + b"ssl_check=1&b=2"),
    ],
    ids=["header of a form's part", "bytes in a log", "Slack's form"],
)
def test_long_text_from_a_sender_needs_little_memory(pattern, text):
    assert pattern.fullmatch(text)
    assert peak_memory(pattern.fullmatch, text) < len(text)


@pytest.mark.parametrize("shape", RESCANNED)
def test_unclosed_part_is_read_once(shape):
    sql = RESCANNED[shape] + KEYWORDS
    assert [database.ending_command(sql) for database in DATABASES] == [None] * len(DATABASES)
    assert sql_text.last_id_call(sql) is None
    assert SCANNERS["other sessions"](sql).startswith("SELECT")


def test_misread_comment_hides_no_write():
    assert sql_text.may_write(r"SELECT 'it\'s', '/*' INTO notes")


@pytest.mark.parametrize("start", ["--", "#", "/*"])
def test_unfinished_comment_is_consumed(start):
    assert re.fullmatch(COMMENTS, f" {start} a; {start} b")


@pytest.mark.parametrize("end", ["", ";", "\n"])
def test_savepoint_name_on_sql_server_is_no_comment(end):
    assert sql_text.parse_savepoint(f"ROLLBACK TRAN #a{end}") == ("rollback", "#a")
