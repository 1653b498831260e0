"""A standalone package and one with the runtime give the same verdicts."""

import pytest
import sqlalchemy as sa
from sqlalchemy import exc

from inboxgen.runtime.claims import mssql, mysql, postgresql, sqlite
from tests.databases.classifier import shapes
from tests.support.generated import generated, package_sources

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
    """Return errors that need more than a table of codes, each with its verdict."""
    return [
        (exc.DBAPIError(CLAIM, {}, shapes.psycopg("42P01")), "TRANSIENT"),
        (exc.DBAPIError("SELECT * FROM other", {}, shapes.psycopg("42P01")), "OTHER"),
        (shapes.pymysql(1049), "TRANSIENT"),
        (shapes._bare("pg8000", "InterfaceError", "connection is closed"), "TRANSIENT"),
        (shapes.pg8000("0A000", R="RevalidateCachedQuery"), "TRANSIENT"),
        (shapes.mssql_python(shapes.duplicate_key_error("en index")[1]), "DUPLICATE"),
        (connect_hook_error(), "TRANSIENT"),
        (shapes.psycopg("XX000", source_function="CheckRemoteTransactionsHealth"), "TRANSIENT"),
        (exc.PendingRollbackError(), "TRANSIENT"),
        (shapes.pyodbc(2627, ITALIAN), "DUPLICATE"),
        (shapes.pyodbc(2627, ITALIAN.replace("UNIQUE KEY", "PRIMARY KEY")), "CONFLICT"),
        (shapes.pyodbc(2627, ITALIAN.replace("dbo.inbox", "dbo.other")), "CONFLICT"),
        (shapes.pyodbc(*shapes.duplicate_key_error("en index", table="my shop.inbox")), "DUPLICATE"),
    ]


@pytest.fixture(params=["none", "copy"])
def package(request):
    return generated(f"{SPEC}runtime: {request.param}\n")


def test_verdicts(package):
    for error, verdict in examples():
        assert package.classify(error).name == verdict, repr(error)


def test_both_packages_have_the_same_source():
    def classifier_files(runtime):
        sources = package_sources(f"{SPEC}runtime: {runtime}\n")
        names = ("classifier.py", "postgresql.py", "mssql.py", "mysql.py")
        paths = ["classifier.py", *(f"_core/claims/{name}" for name in names)]
        return {path: sources[path] for path in paths}

    assert classifier_files("none") == classifier_files("copy")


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
def test_each_known_code_is_transient(faults, drivers, build):
    classifier = build()
    for shape in drivers:
        for code in faults:
            assert classifier.classify(exc.DBAPIError(CLAIM, {}, shape(code))).name == "TRANSIENT", (shape, code)
