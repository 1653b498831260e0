"""The runtime's classifier and the standalone one agree, except where the reference lists a difference."""

import pytest
import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.runtime.faults import mssql, mysql, postgresql, sqlite
from tests.databases.classifier import shapes, standalone
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, mysql, mssql]
drivers: [psycopg, psycopg2, pg8000, pymysql, pyodbc, mssql-python]
transaction: caller
uniqueness: alternate-key
consumers: [credit]
"""
CLAIM = 'INSERT INTO "inbox" ("message_id") VALUES (1)'
ITALIAN = f"Violazione del vincolo UNIQUE KEY '{shapes.KEY}'. Chiave duplicata nell'oggetto 'dbo.inbox': (m, c)."


def connect_hook_error():
    def connect():
        raise RuntimeError("no token")

    with pytest.raises(RuntimeError) as caught:
        sa.create_engine("sqlite://", creator=connect).connect()
    return caught.value


def examples():
    """Return errors for each row of the reference, each with the runtime's verdict."""
    return {
        standalone.MISSING_TABLE: [(exc.DBAPIError(CLAIM, {}, shapes.psycopg("42P01")), "TRANSIENT")],
        standalone.UNKNOWN_DATABASE: [(shapes.pymysql(1049), "TRANSIENT")],
        standalone.CLOSED_CONNECTION: [(shapes._bare("pg8000", "InterfaceError", "connection is closed"), "TRANSIENT")],
        standalone.STALE_STATEMENT: [(shapes.pg8000("0A000", R="RevalidateCachedQuery"), "TRANSIENT")],
        standalone.OLD_MSSQL_PYTHON: [(shapes.mssql_python(shapes.duplicate_key_error("en index")[1]), "DUPLICATE")],
        standalone.LOST_CONNECTION: [
            (exc.DBAPIError(CLAIM, {}, shapes.pymysql(1062), connection_invalidated=True), "CONFLICT"),
        ],
        "An unrecognized error while connecting, such as a connect hook's": [(connect_hook_error(), "TRANSIENT")],
        "A Citus worker that is lost during the commit": [
            (shapes.psycopg("XX000", source_function="CheckRemoteTransactionsHealth"), "TRANSIENT")
        ],
        "`PendingRollbackError` after a caught flush error": [(exc.PendingRollbackError(), "TRANSIENT")],
        "SQL Server's duplicate in an unsupported language that quotes names, or in a schema whose name has a space": [
            (shapes.pyodbc(2627, ITALIAN), "CONFLICT"),
            (shapes.pyodbc(*shapes.duplicate_key_error("en index", table="my shop.inbox")), "CONFLICT"),
        ],
    }


def test_each_listed_difference_exists():
    copied, alone = generated(SPEC), generated(SPEC + "runtime: none\n")
    listed = standalone.listed_differences()
    assert listed.keys() == examples().keys()
    for row, errors in examples().items():
        for error, verdict in errors:
            assert copied.classify(error).name == verdict, row
            assert alone.classify(error).value == listed[row].verdict, row
            assert alone.classify(error).name != verdict, row


@pytest.mark.parametrize(
    ("faults", "drivers"),
    [
        (postgresql.FAULTS, [shapes.psycopg, shapes.asyncpg, shapes.pg8000]),
        (mysql.FAULTS, [shapes.pymysql, shapes.mysql_connector, shapes.mariadb]),
        (mssql.FAULTS, [*shapes.NUMBERED.values(), shapes.pymssql_begin, shapes.pymssql_commit]),
        (sqlite.FAULTS, [shapes.sqlite3]),
    ],
    ids=["postgresql", "mysql", "mssql", "sqlite"],
)
def test_no_known_code_has_an_unlisted_difference(faults, drivers, build):
    classifier = build()  # It compares each verdict with the standalone classifier's.
    for shape in drivers:
        for code in faults:
            assert classifier.classify(exc.DBAPIError(CLAIM, {}, shape(code))).name == "TRANSIENT", (shape, code)
