"""What the scanners of SQL report for statements that need no server to judge."""

import pytest

from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.sql_text import may_write


@pytest.mark.parametrize(
    ("sql", "command"),
    [
        ("ANALYZE TABLES a, b", "ANALYZE TABLES"),
        ("ANALYZE LOCAL TABLES a", "ANALYZE LOCAL TABLES"),
        ("CHECK TABLES a", "CHECK TABLES"),
        ("CHECK VIEW a", "CHECK VIEW"),
        ("ANALYZE SELECT 1", None),
    ],
)
def test_implicit_commit_on_mysql(sql, command):
    assert MySQL(drivers=["pymysql"]).ending_command(sql) == command


@pytest.mark.parametrize(
    ("sql", "command"),
    [
        ("UPDATE t SET [owner's] = %(owner's)s; COMMIT; SELECT 'a'", "COMMIT"),
        ("SELECT 7 %(3) COMMIT SELECT (1)s", "COMMIT"),
        ("SELECT commit$hash, rollback#, use@ FROM t", None),
        ("/* pays */ CREATE OR ALTER PROC pay WITH EXECUTE AS OWNER AS BEGIN TRAN; COMMIT", None),
        ("ALTER TRIGGER checks ON t AFTER INSERT AS ROLLBACK", None),
        ("CREATE TABLE procedures (id int); COMMIT", "COMMIT"),
    ],
)
def test_text_that_is_no_command_on_sql_server(sql, command):
    database = SQLServer(drivers=["pymssql"])
    assert (database.ending_command(sql), database.lasting_command(sql)) == (command, None)


def test_bracketed_name_is_no_write():
    assert not may_write("SELECT t.[delete], [update] FROM t")


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("SELECT 1; TRUNCATE t", True),
        ("SELECT 1; SELECT 2; DROP TABLE t;", True),
        ("SAVEPOINT a; CALL pay()", True),
        ("SHOW TABLES; SET NOCOUNT ON EXEC pay", True),
        ("SELECT 1; (SELECT 2); WITH a AS (SELECT 3) SELECT * FROM a;; -- the end", False),
        ("SELECT '; TRUNCATE t'", False),
    ],
)
def test_each_statement_of_a_string_may_write(sql, expected):
    assert may_write(sql) is expected
