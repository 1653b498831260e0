"""A session's earlier transaction blocks a call only if other code will end it, or it may have selected a tenant."""

import pytest
from sqlalchemy.orm import Session

from inboxgen.runtime.claims.request_session import WRITE, _writes_and_settings
from tests.runtime.claims.hold.application import BLOCK, CONSUME, sql, write
from tests.runtime.claims.hold.drivers import SQLITE, on
from tests.runtime.claims.hold.requests import request
from tests.runtime.claims.hold.tables import NOTHING, Stored

each_call = pytest.mark.parametrize("form", [CONSUME, BLOCK])


def receive(route, form, message="1"):
    if form == CONSUME:
        route.consume(write, message)
        return
    with route.app.entered(route.app.caller.begin(route.given)):
        if route.app.claim(route.db, message):
            write(route.db)


HARMLESS = [
    ("psycopg", "SET statement_timeout = '30s'"),
    ("asyncpg", "SET LOCAL lock_timeout TO 5000"),
    ("psycopg", "SELECT set_config('statement_timeout', '30s', true)"),
    ("asyncpg", "SELECT timezone('utc', now())"),
    ("psycopg", "SELECT pg_notify('orders', 'ann@example.com (paid);')"),
    ("pymysql", "SET SESSION innodb_lock_wait_timeout = 5, max_statement_time = 30"),
    ("asyncmy-on-mysql", "SELECT NOW(6)"),
    ("sqlite3", "SELECT datetime('now')"),
]
TENANT_SELECTIONS = [
    ("psycopg", "SET LOCAL application_name = 'north'"),
    ("psycopg", "SELECT current_setting('app.tenant', true), set_config('app.tenant', 'north', true)"),
    ("asyncpg", "SELECT CAST(set_config('app.tenant', 'north', true) AS text)"),
    ("pymysql", "SET innodb_lock_wait_timeout = 5, @tenant = 'north'"),
]


@each_call
@pytest.mark.parametrize(("driver", "statement"), HARMLESS)
def test_a_second_call_needs_no_timeout_or_clock(app, form, statement):
    app.connect()  # Some settings outlast the test.
    with request(app) as route:
        sql(route.db, statement)
        for message in "12":
            receive(route, form, message)
    assert app.stored() == Stored("aa", 2)


@each_call
@pytest.mark.parametrize(("driver", "statement"), TENANT_SELECTIONS)
def test_a_second_call_needs_a_statement_that_only_starts_harmlessly(app, form, statement):
    app.connect()
    with request(app) as route:
        sql(route.db, statement)
        receive(route, form)
        with pytest.raises(app.package_of(form).AtomicityError, match="could use another tenant's data"):
            receive(route, form, "2")
    assert app.stored() == Stored("a", 1)


@pytest.mark.parametrize(
    "statement",
    [
        "SET LOCK_TIMEOUT -1",
        "SET @@session.max_execution_time = %s",
        "SET lock_timeout = %(limit)s; SET LOCAL work_mem = '8MB';",
        "-- a hook\nSET lock_timeout = DEFAULT /*route='hooks'*/",
        "SELECT pg_catalog.pg_try_advisory_lock(hashtext($1::VARCHAR)) AS pg_try_advisory_lock_1",
        "SELECT GET_LOCK(CONCAT('order-', ?), 0)",
        "SELECT nextval('orders_id_seq'::regclass)",
        "SELECT date_trunc('day', CURRENT_TIMESTAMP AT TIME ZONE 'utc') - INTERVAL '1 day'",
        "SELECT CAST(SYSUTCDATETIME() AS DATETIME2(3))",
    ],
)
def test_other_spellings_of_harmless_statements(statement):
    assert _writes_and_settings(statement) <= {WRITE}


@pytest.mark.parametrize(
    "statement",
    [
        "SET app.tenant_timeout = 5",
        "SET @tenant_timeout = 5",
        "SET lock_timeout = 5; SET search_path = north",
        "SET wait_timeout = 5 /*!, @tenant = 'north' */",
        "SET wait_timeout = select_tenant(5)",
        "SET LOCK_TIMEOUT 5 EXEC select_tenant",
        "SELECT CAST(1 AS INT) EXEC sp_set_session_context 'tenant', 5",
        "SELECT NOW(6), @tenant := 'north'",
        "SELECT nextval('ids') INTO TEMP tenant",
        "SELECT app.nextval('north')",
        "SELECT set_config('app.tenant_timeout', 'north', true)",
        "SELECT set_config('lock_timeout' || '.tenant', 'north', true)",
        "SELECT set_config(%s, %s, true)",
        "SELECT timezone('utc', select_tenant (1))",
        r"SELECT CONCAT('\'', select_tenant(1), '\'')",
        "SELECT hashtext('a') --'\n, select_tenant(1) --'",
        "SELECT pg_advisory_xact_lock(1)",
    ],
)
def test_a_statement_is_harmless_only_as_a_whole(statement):
    assert _writes_and_settings(statement) - {WRITE}


@on("psycopg", "asyncpg", "pymysql")
@each_call
@pytest.mark.parametrize("savepoint", ["begin_nested", "begin(nested=True)", "rolled back"])
def test_a_finished_savepoint_can_be_the_sessions_first_use(app, form, savepoint):
    with request(app) as route:
        db = route.db
        with db.begin(nested=True) if savepoint == "begin(nested=True)" else db.begin_nested() as transaction:
            write(db, "r")
            if savepoint == "rolled back":
                transaction.rollback()
        for message in "12":
            receive(route, form, message)
    assert app.stored() == Stored("aa" if savepoint == "rolled back" else "aar", 2)


@on("asyncpg")
@each_call
def test_a_finished_savepoint_of_an_async_session(app, form):
    with request(app) as route:
        with app.entered(route.given.begin_nested()):
            write(route.db, "r")
        receive(route, form)
    assert app.stored() == Stored("ar", 1)


@on("psycopg", "asyncpg", "pymysql")
@each_call
def test_a_savepoint_does_not_free_the_transaction_of_a_bare_begin(app, form):
    with request(app) as route:
        route.db.begin()
        with route.db.begin_nested():
            write(route.db, "r")
        with pytest.raises(app.package_of(form).AtomicityError, match="must not commit"):
            receive(route, form)
        route.db.rollback()
    assert app.stored() == NOTHING


@on(SQLITE[0])
def test_a_begin_inside_another_sessions_begin_nested_has_an_owner(app):
    class Auditing(Session):
        def flush(self, objects=None):  # `begin_nested()` calls this.
            if not route.db.in_transaction():
                route.db.begin()

    with request(app) as route, Auditing(app.engine) as other:
        other.begin_nested()
        with pytest.raises(app.managed.AtomicityError, match="must not commit"):
            route.consume()


@on("asyncpg")
@each_call
@pytest.mark.parametrize("ending", ["COMMIT", "ROLLBACK"])
def test_a_claim_after_the_routes_own_sql_ending_loses_no_message(app, form, ending):
    """SQLAlchemy does not notice that statement, and sends no new BEGIN. The claim must not commit by itself."""
    with request(app) as route:
        sql(route.db, ending)
        with pytest.raises(app.package_of(form).AtomicityError):
            receive(route, form)
    assert app.stored() == NOTHING
    app.check_redelivery(form)
