"""Every error code that the classifier knows, with its documentation, tested on constructed exceptions."""

from collections.abc import Callable

import pytest
from sqlalchemy import exc

from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.runtime.support.error_causes import is_read_only
from tests.databases.classifier import shapes
from tests.databases.classifier.shapes import KEY, NUMBERED

pytestmark = pytest.mark.tier("fast")

APPENDIX = "https://www.postgresql.org/docs/current/errcodes-appendix.html"
MYSQL_SERVER = "https://dev.mysql.com/doc/mysql-errors/en/server-error-reference.html"
MYSQL_CLIENT = "https://dev.mysql.com/doc/mysql-errors/en/client-error-reference.html"
MARIADB_CODES = "https://mariadb.com/docs/server/reference/error-codes"
GALERA = "https://mariadb.com/docs/reference/mdb/status-variables/wsrep_cluster_status/"
PROXYSQL = "https://proxysql.com/documentation/error-codes"
RDS_PROXY = "https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/rds-proxy.troubleshooting.html"
RESULT_CODES = "https://sqlite.org/rescode.html"
ENGINE_ERRORS = "https://learn.microsoft.com/sql/relational-databases/errors-events/database-engine-events-and-errors"
SQL_CLIENT = "https://learn.microsoft.com/dotnet/api/microsoft.data.sqlclient.sqlconfigurableretryfactory.baselinetransienterrors"
EF_CORE = (
    "https://github.com/dotnet/efcore: src/EFCore.SqlServer/Storage/Internal/SqlServerTransientExceptionDetector.cs"
)
AZURE = "https://learn.microsoft.com/azure/azure-sql/database/troubleshoot-common-errors-issues"
IN_MEMORY = (
    "https://learn.microsoft.com/sql/relational-databases/in-memory-oltp/transactions-with-memory-optimized-tables"
)
AVAILABILITY = "https://learn.microsoft.com/sql/database-engine/availability-groups/windows"

POSTGRESQL = [
    (APPENDIX, "40001 40P01", "RETRY"),
    (APPENDIX, "55P03", "LOCK_WAIT"),
    (APPENDIX, "08000 08001 08003 08004 08006 08P01", "UNAVAILABLE"),
    (APPENDIX, "25006 25P03 25P04 26000 42P05", "UNAVAILABLE"),
    (APPENDIX, "28000 28P01 3D000", "UNAVAILABLE"),
    (APPENDIX, "53000 53100 53200 53300 53400", "UNAVAILABLE"),
    (APPENDIX, "57014 57P01 57P02 57P03 57P05 58000 58030", "UNAVAILABLE"),
    (APPENDIX, "3F000 42P01 42P10 42501 42703", "UNDEPLOYED"),
    (APPENDIX, "0A000 22001 22P02 23000 23502 23503 23514 23P01 25P02 42601 54000 P0001 XX000", "OTHER"),
    (APPENDIX, "40002 40003 55006 42P07 42883", "OTHER"),
]
MYSQL = [
    (MYSQL_SERVER, "1213 1412 3058", "RETRY"),
    (f"{MARIADB_CODES}: ER_CHECKREAD", "1020", "RETRY"),
    (MYSQL_SERVER, "1205 3572", "LOCK_WAIT"),
    (MYSQL_SERVER, "1021 1037 1038 1040 1041 1114 1203 1226", "UNAVAILABLE"),
    (MYSQL_SERVER, "1135 1637 3032", "UNAVAILABLE"),
    (MYSQL_SERVER, "1045 1049 1129 1290 1792 1836", "UNAVAILABLE"),
    (GALERA, "1047 1180", "UNAVAILABLE"),
    (MYSQL_SERVER, "1053 1317 3024 3101 4031", "UNAVAILABLE"),
    (MARIADB_CODES, "1927 1969", "UNAVAILABLE"),
    (MYSQL_SERVER, "1243 1461 1615 1158 1159 1160 1161", "UNAVAILABLE"),
    (MYSQL_CLIENT, "2002 2003 2005 2006 2012 2013 2026 2055 2061", "UNAVAILABLE"),
    (PROXYSQL, "9001 9002 9004", "UNAVAILABLE"),
    (RDS_PROXY, "9501", "UNAVAILABLE"),
    (PROXYSQL, "9003 9006", "OTHER"),
    (MYSQL_SERVER, "1044 1054 1142 1143 1146", "UNDEPLOYED"),
    (MYSQL_SERVER, "1015 1022 1048 1064 1105 1216 1364 1406 1451 1452 3819 0", "OTHER"),
    (MARIADB_CODES, "4025", "OTHER"),
]
SQLITE = [
    (RESULT_CODES, "517", "RETRY"),
    (RESULT_CODES, "5 261 773 6 262 518", "LOCK_WAIT"),
    (RESULT_CODES, "10 266 778 13 14 526 15", "UNAVAILABLE"),
    (RESULT_CODES, "1 8 264 520 776 1032", "UNDEPLOYED"),
    (RESULT_CODES, "11 18 19 275 787 1299 1811 3091 20 26 0", "OTHER"),
]
SQL_SERVER = [
    (ENGINE_ERRORS, "601 1205 3960", "RETRY"),
    (ENGINE_ERRORS, "952 988 3966", "UNAVAILABLE"),
    (EF_CORE, "3947 3948 10930", "UNAVAILABLE"),
    (IN_MEMORY, "41823 41840", "UNAVAILABLE"),
    (EF_CORE, "41301 41302 41305 41325", "RETRY"),
    (ENGINE_ERRORS, "1222", "LOCK_WAIT"),
    (ENGINE_ERRORS, "701 802 1101 1105 8645 8651 9002 17809 8179 596 6005 17142", "UNAVAILABLE"),
    (ENGINE_ERRORS, "615 921 922 926 3906 3908 18456", "UNAVAILABLE"),
    (AVAILABILITY, "976 978 979 981 982 983", "UNAVAILABLE"),
    (SQL_CLIENT, "233 997 1204 4060 4221 10060 10928 10929 40143 40197 40501 40540 40613", "UNAVAILABLE"),
    (SQL_CLIENT, "42108 42109 49918 49919 49920", "UNAVAILABLE"),
    (EF_CORE, "20 64 121 10053 10054 41839 49977 49983", "UNAVAILABLE"),
    (AZURE, "10936 18401 40544 40549 40550 40551 40552 40553", "UNAVAILABLE"),
    (ENGINE_ERRORS, "53 10061", "UNAVAILABLE"),
    (ENGINE_ERRORS, "207 208 229 230 2760", "UNDEPLOYED"),
    (ENGINE_ERRORS, "102 334 515 547 1505 2628 3621 8152 50000 0", "OTHER"),
]


def _rows(table: list[tuple[str, str, str]]) -> dict[str, str]:
    return {code: expected for _, codes, expected in table for code in codes.split()}


@pytest.fixture(scope="module")
def classifier(build: Callable[..., Classifier]) -> Classifier:
    return build()


def _found(classifier: Classifier, errors: dict[str, Exception]) -> dict[str, str]:
    """Return the fault of each error. Only UNDEPLOYED may depend on whether an inbox statement raised it."""
    found = {}
    for code, error in errors.items():
        fault = classifier.diagnose(error).name
        ours = classifier.diagnose(exc.DBAPIError('INSERT INTO "inbox" ("a") VALUES (1)', {}, error)).name
        found[code] = fault if fault == ours else {("OTHER", "UNDEPLOYED"): "UNDEPLOYED"}[fault, ours]
    return found


@pytest.mark.parametrize("shape", [shapes.psycopg, shapes.asyncpg, shapes.pg8000])
def test_postgresql_codes(shape: Callable[..., Exception], classifier: Classifier) -> None:
    rows = _rows(POSTGRESQL)
    assert _found(classifier, {code: shape(code) for code in rows}) == rows


@pytest.mark.parametrize("shape", [shapes.pymysql, shapes.mysql_connector, shapes.mariadb])
def test_mysql_codes(shape: Callable[..., Exception], classifier: Classifier) -> None:
    rows = _rows(MYSQL)
    assert _found(classifier, {code: shape(int(code)) for code in rows}) == rows


def test_sqlite_codes(classifier: Classifier) -> None:
    rows = _rows(SQLITE)
    assert _found(classifier, {code: shapes.sqlite3(int(code)) for code in rows}) == rows


@pytest.mark.parametrize("driver", NUMBERED)
def test_sql_server_codes(driver: str, classifier: Classifier) -> None:
    rows = _rows(SQL_SERVER)
    assert _found(classifier, {code: NUMBERED[driver](int(code), "") for code in rows}) == rows


@pytest.mark.parametrize("driver", NUMBERED)
def test_sql_server_codes_that_call_for_new_connections(driver: str, classifier: Classifier) -> None:
    found = {code for code in _rows(SQL_SERVER) if is_read_only(classifier, NUMBERED[driver](int(code), ""))}
    assert found == {"976", "978", "983", "3906", "3908"}


def test_driver_specific_codes_apply_only_to_their_driver(build: Callable[..., Classifier]) -> None:
    """DB-Library's numbers belong to pymssql, and -1 belongs to mysql-connector."""
    pymssql, pyodbc = build(("mssql",), ("pymssql",)), build(("mssql",), ("pyodbc",))
    for code in (20002, 20003, 20004, 20006, 20009, 20047):  # FreeTDS, sybdb.h: SYBEFCON … SYBEDDNE
        assert pymssql.diagnose(shapes.pymssql(code)).name == "UNAVAILABLE"
        assert pyodbc.diagnose(shapes.pyodbc(code)).name == "OTHER"
    connector, pymysql = build(("mysql",), ("mysql-connector",)), build(("mysql",), ("pymysql",))
    assert connector.diagnose(shapes.mysql_connector(-1)).name == "UNAVAILABLE"
    assert pymysql.diagnose(shapes.pymysql(-1)).name == "OTHER"


@pytest.mark.parametrize("shape", [shapes.pymysql, shapes.mysql_connector, shapes.mariadb])
@pytest.mark.parametrize("number", [1062, 1586])
def test_mysql_key_name_may_include_the_table(
    shape: Callable[..., Exception], number: int, classifier: Classifier
) -> None:
    """MySQL since 8.0.19: https://dev.mysql.com/doc/relnotes/mysql/8.0/en/news-8-0-19.html"""

    def fault(text: str) -> str:
        return classifier.diagnose(shape(number, text)).name

    assert fault(f"Duplicate entry 'm-c' for key 'inbox.{KEY}'") == "UNIQUE_OURS"
    assert fault(f"Duplicate entry 'm-c' for key '{KEY}'") == "UNIQUE_OURS"
    assert fault(f"Duplikátní klíč 'm-c' (číslo klíče '{KEY}') v řádku") == "UNIQUE_OURS"
    for text in (
        f"Duplicate entry 'm' for key 'inbox_archive.{KEY}'",
        f"Duplicate entry 'm' for key 'xinbox.{KEY}'",
        "Duplicate entry 'm' for key 'inbox.PRIMARY'",
        f"Duplicate entry 'x' for key '{KEY}' for key 'uq_orders'",
        f"Duplicate entry 'x' for key 'inbox.{KEY}' for key 'orders.uq_orders'",
        f"Duplicate entry '{KEY}' for key 'PRIMARY'",
        KEY,
        "",
    ):
        assert fault(text) == "UNIQUE_OTHER"


@pytest.mark.parametrize(
    ("table", "reported", "is_ours"),
    [
        ("Inbox", "Inbox", True),
        ("Inbox", "inbox", True),  # lower_case_table_names=1
        ("Inbox", "INBOX", False),
        ("inbox", "Inbox", False),
        ("users' inbox", "users' inbox", True),
        ("users' inbox", "admins' inbox", False),
    ],
)
def test_mysql_table_name_may_be_in_lower_case_or_contain_a_quote(
    table: str, reported: str, is_ours: bool, build: Callable[..., Classifier]
) -> None:
    classify = build(("mysql",), table=table).classify
    duplicate = shapes.pymysql(1062, f"Duplicate entry 'm-c' for key '{reported}.{KEY}'")
    read_only = shapes.pymysql(1036, f"Table '{reported}' is read only")
    verdicts = (classify(duplicate).name, classify(read_only).name)
    assert verdicts == (("DUPLICATE", "TRANSIENT") if is_ours else ("CONFLICT", "OTHER"))


@pytest.mark.parametrize("shape", ["psycopg", "asyncpg", "pg8000"])
def test_postgresql_requires_exact_constraint_and_table_names(shape: str, classifier: Classifier) -> None:
    """A 23505 raised by a trigger has neither name."""

    def fault(table: str | None, key: str | None) -> str:
        if shape == "pg8000":
            error = shapes.pg8000("23505", M=KEY, **{k: v for k, v in {"t": table, "n": key}.items() if v})
        else:
            error = getattr(shapes, shape)("23505", table_name=table, constraint_name=key)
        return classifier.diagnose(error).name

    assert fault("inbox", KEY) == "UNIQUE_OURS"
    for table, key in (
        ("inbox", "pk_inbox"),
        ("inbox", f"{KEY}_old"),
        ("inbox", None),
        ("orders", KEY),
        ("inbox_2", KEY),
        (None, KEY),
        (None, None),
    ):
        assert fault(table, key) == "UNIQUE_OTHER"


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (shapes.psycopg(None, "OperationalError"), "UNAVAILABLE"),
        (shapes.psycopg(None, "ProgrammingError"), "OTHER"),
        (shapes._bare("psycopg2", "InterfaceError", "connection already closed"), "UNAVAILABLE"),
        (shapes._bare("psycopg2", "InterfaceError", "cursor already closed"), "OTHER"),
        (shapes._bare("pg8000.exceptions", "InterfaceError", "network error"), "UNAVAILABLE"),
        (shapes._bare("pg8000.exceptions", "InterfaceError", "in failed transaction block"), "OTHER"),
        (shapes._bare("pg8000.exceptions", "InterfaceError"), "OTHER"),
        (shapes._bare("asyncpg.exceptions", "InterfaceError", "connection is closed"), "UNAVAILABLE"),
        (shapes._bare("asyncpg.exceptions", "InterfaceError", "another operation is in progress"), "OTHER"),
        (shapes._bare("asyncpg.exceptions", "TargetServerAttributeNotMatched", "standby"), "UNAVAILABLE"),
        (shapes._bare("asyncpg.exceptions", "InternalClientError", "unexpected state"), "UNAVAILABLE"),
        (shapes.psycopg("0A000", source_function="RevalidateCachedQuery"), "UNAVAILABLE"),
        (shapes.asyncpg("0A000", server_source_function="RevalidateCachedQuery"), "UNAVAILABLE"),
        (shapes.pg8000("0A000", R="RevalidateCachedQuery"), "UNAVAILABLE"),
        (shapes.pg8000("0A000", R="transformStmt"), "OTHER"),
    ],
)
def test_postgresql_special_cases(error: Exception, expected: str, classifier: Classifier) -> None:
    assert classifier.diagnose(error).name == expected


def test_error_without_usable_arguments_is_other(classifier: Classifier) -> None:
    for module in ("psycopg", "asyncpg", "pg8000", "sqlite3", "pymysql", "mysql", "mariadb", "pyodbc", "pymssql"):
        assert classifier.diagnose(shapes._bare(module, "Error")).name == "OTHER"
    assert classifier.diagnose(shapes._bare("pymysql", "Error", [1], {2: 3})).name == "OTHER"
    assert classifier.diagnose(shapes._bare("mssql_python", "Error")).name == "OTHER"
    assert classifier.diagnose(shapes._bare("pytds", "Error")).name == "OTHER"  # a driver that is not supported
