"""Exceptions that differ as little as possible from one with another fault, each with its own fault's name."""

from collections.abc import Callable

from sqlalchemy import exc

from tests.databases.classifier import shapes
from tests.databases.classifier.shapes import KEY, duplicate_key_error

LITE = "UNIQUE constraint failed: inbox.message_id, inbox.consumer"
OWN = 'INSERT INTO "inbox" ("message_id") VALUES (?)'
OWN_MSSQL = "SELECT 1 \nFROM [inbox] WITH (READCOMMITTEDLOCK) \nWHERE 1"


def sent(statement: str, error: Exception, *, lost: bool = False) -> Exception:
    return exc.DBAPIError(statement, {}, error, connection_invalidated=lost)


def _chained(**links: BaseException) -> Exception:
    error = RuntimeError("mine")
    for name, link in links.items():
        setattr(error, f"__{name}__", link)
    return error


def cases() -> list[tuple[Callable[[], BaseException], str]]:
    postgresql = {"table_name": "inbox", "constraint_name": KEY, "schema_name": "public"}
    english, spoof = duplicate_key_error("en index"), f"x' with unique index '{KEY}'. y"
    return [
        (lambda: shapes.sqlite3(2067, LITE), "UNIQUE_OURS"),
        (lambda: shapes.sqlite3(2067, LITE.replace("inbox.", "inbox_archive.")), "UNIQUE_OTHER"),
        (lambda: shapes.sqlite3(2067, "x" + LITE), "UNIQUE_OTHER"),
        (lambda: shapes.sqlite3(2067, LITE + ", inbox.more"), "UNIQUE_OTHER"),
        (lambda: shapes.sqlite3(1555, "UNIQUE constraint failed: inbox.id"), "UNIQUE_OTHER"),
        (lambda: shapes.sqlite3(1811, LITE), "OTHER"),
        (lambda: shapes.sqlite3(517), "RETRY"),
        (lambda: shapes.sqlite3(261), "LOCK_WAIT"),
        (lambda: shapes.sqlite3(13), "UNAVAILABLE"),
        (lambda: shapes.sqlite3(8), "OTHER"),
        (lambda: shapes.sqlite3(1), "OTHER"),
        (lambda: sent(OWN, shapes.sqlite3(8)), "UNDEPLOYED"),
        (lambda: sent(OWN, shapes.sqlite3(1)), "UNDEPLOYED"),
        (lambda: sent(f"SELECT '{OWN}'", shapes.sqlite3(1)), "OTHER"),
        (lambda: sent(OWN.replace("inbox", "inbox_archive"), shapes.sqlite3(1)), "OTHER"),
        (lambda: sent('SELECT 1 \nFROM "inbox" JOIN "x" ON 1', shapes.sqlite3(1)), "OTHER"),
        (lambda: sent(OWN_MSSQL, shapes.pymssql(208)), "UNDEPLOYED"),
        (lambda: sent("SELECT 1", shapes.sqlite3(0), lost=True), "UNAVAILABLE"),
        (lambda: sent("SELECT 1", RuntimeError(), lost=True), "UNAVAILABLE"),
        (lambda: sent("SELECT 1", shapes.sqlite3(2067, LITE), lost=True), "UNIQUE_OURS"),
        (lambda: _chained(cause=sent(OWN, shapes.sqlite3(2067, LITE))), "UNIQUE_OURS"),
        (lambda: _chained(context=shapes.sqlite3(2067, LITE)), "OTHER"),
        (lambda: exc.TimeoutError(), "UNAVAILABLE"),
        (lambda: ConnectionRefusedError(), "OTHER"),
        (lambda: shapes._bare("other.sqlite3", "Error", LITE, sqlite_errorcode=2067), "OTHER"),
        (lambda: shapes.psycopg("23505", **postgresql), "UNIQUE_OURS"),
        (lambda: shapes.psycopg("23505", **postgresql | {"table_name": "orders"}), "UNIQUE_OTHER"),
        (lambda: shapes.psycopg("23505", **postgresql | {"constraint_name": KEY[:-1]}), "UNIQUE_OTHER"),
        (lambda: shapes.asyncpg("23505", **postgresql), "UNIQUE_OURS"),
        (lambda: shapes.pg8000("23505", t="inbox", n=KEY), "UNIQUE_OURS"),
        (lambda: shapes.psycopg("40001"), "RETRY"),
        (lambda: shapes.psycopg("40P01"), "RETRY"),
        (lambda: shapes.psycopg("55P03"), "LOCK_WAIT"),
        (lambda: shapes.psycopg("57P01"), "UNAVAILABLE"),
        (lambda: shapes.psycopg("25006"), "UNAVAILABLE"),
        (lambda: shapes.psycopg("25P02"), "OTHER"),
        (lambda: shapes.psycopg("23502"), "OTHER"),
        (lambda: shapes.psycopg("0A000"), "OTHER"),
        (lambda: shapes.psycopg("0A000", source_function="RevalidateCachedQuery"), "UNAVAILABLE"),
        (lambda: shapes.psycopg("XX000", source_function="RevalidateCachedQuery"), "OTHER"),
        (lambda: shapes.psycopg(None, "OperationalError"), "UNAVAILABLE"),
        (lambda: shapes.psycopg(None, "DataError"), "OTHER"),
        (lambda: shapes.pymysql(1062, f"Duplicate entry 'm' for key '{KEY}'"), "UNIQUE_OURS"),
        (lambda: shapes.pymysql(1586, f"Duplicate entry 'm' for key 'inbox.{KEY}'"), "UNIQUE_OURS"),
        (lambda: shapes.pymysql(1062, f"Duplicate entry '{KEY}' for key 'uq_orders'"), "UNIQUE_OTHER"),
        (lambda: shapes.pymysql(1062, f"Duplicate entry 'm' for key 'orders.{KEY}'"), "UNIQUE_OTHER"),
        (lambda: shapes.pymysql(1062, f"Duplicate entry 'm' for key 'x{KEY}'"), "UNIQUE_OTHER"),
        (lambda: shapes.pymysql(1062, f"Klíč 'm' (číslo '{KEY}') je"), "UNIQUE_OURS"),
        (lambda: shapes.mariadb(1062, f"Duplicate entry 'm' for key '{KEY}'"), "UNIQUE_OURS"),
        (lambda: shapes.pymysql(1205), "LOCK_WAIT"),
        (lambda: shapes.pymysql(1213), "RETRY"),
        (lambda: shapes.pymysql(1020), "RETRY"),
        (lambda: shapes.pymysql(1290), "UNAVAILABLE"),
        (lambda: shapes.pyodbc(*english), "UNIQUE_OURS"),
        (lambda: shapes.pyodbc_windows(*duplicate_key_error("en constraint")), "UNIQUE_OURS"),
        (
            lambda: shapes.pyodbc(*duplicate_key_error("en index", value="). (1205) (SQLExecDirectW); [x")),
            "UNIQUE_OURS",
        ),
        (lambda: shapes.pyodbc(*duplicate_key_error("en index", key="uq_orders", value=spoof)), "UNIQUE_OTHER"),
        (lambda: shapes.pyodbc(*duplicate_key_error("en index", key="uq_orders", value=english[1])), "UNIQUE_OTHER"),
        (lambda: shapes.pyodbc(*duplicate_key_error("en index", table="dbo.inbox_archive")), "UNIQUE_OTHER"),
        (lambda: shapes.pyodbc(*duplicate_key_error("en index", key=f"{KEY}_2")), "UNIQUE_OTHER"),
        (lambda: shapes.pyodbc(*duplicate_key_error("en index", table="dbo.xinbox")), "UNIQUE_OTHER"),
        (lambda: shapes.pyodbc(515, f"NULL {english[1]}"), "OTHER"),
        (lambda: shapes.pyodbc(1205, state="40001"), "RETRY"),
        (lambda: shapes.pyodbc(0, state="08S01"), "UNAVAILABLE"),
        (lambda: shapes.pymssql(*english), "UNIQUE_OURS"),
        (lambda: shapes.pymssql(*english, as_bytes=True), "UNIQUE_OURS"),
        (lambda: shapes.pymssql_batch(*english), "UNIQUE_OURS"),
        (lambda: shapes.pymssql(3960), "RETRY"),
        (lambda: shapes.pymssql(40613), "UNAVAILABLE"),
        (lambda: shapes.pymssql(1505, english[1]), "OTHER"),
        (lambda: shapes.mssql_python(english[1]), "UNIQUE_OURS"),
        (lambda: shapes.mssql_python(english[1], "Syntax error or access violation"), "OTHER"),
        (lambda: shapes.mssql_python("The INSERT statement conflicted with the CHECK constraint"), "OTHER"),
        (lambda: shapes.mssql_python(duplicate_key_error("en index", key="u", value="CHECK")[1]), "UNIQUE_OTHER"),
        (
            lambda: shapes.mssql_python("Lock request time out period exceeded.", "Syntax error or access violation"),
            "LOCK_WAIT",
        ),
        (lambda: shapes.mssql_python_numbered(*english), "UNIQUE_OURS"),
        (lambda: shapes.mssql_python_numbered(547, "Konflikt"), "OTHER"),
        (lambda: shapes.mssql_python_numbered(1222), "LOCK_WAIT"),
        (lambda: shapes.mssql_python_numbered(0, "Lock request time out period exceeded."), "LOCK_WAIT"),
        (lambda: shapes.mssql_python_numbered(104, "", "Communication link failure"), "UNAVAILABLE"),
    ]
