"""Work that selects another schema or database must not redirect the markers of later messages."""

from contextlib import suppress
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.runtime.claims.hold.application import BLOCK, CONSUME, EXPLICIT, fail, sql, write
from tests.runtime.claims.hold.drivers import MYSQL, POSTGRESQL, on

# The runtime's `consume_*` rejects these statements.
each_form = pytest.mark.parametrize(
    ("runtime", "form"), [("none", CONSUME), ("none", BLOCK), ("none", EXPLICIT), ("copy", BLOCK)]
)


@pytest.fixture
def tenant(app):
    """Provide the name of a schema that has copies of the tables."""
    name = f"north_{uuid4().hex}"
    is_postgresql = app.engine.name == "postgresql"
    like = "(LIKE {} INCLUDING ALL)" if is_postgresql else "LIKE {}"
    copies = [f"CREATE TABLE {name}.{table} {like.format(table)}" for table in ("inbox", "work")]
    app.tables.execute(f"CREATE SCHEMA {name}", *copies)
    yield name
    app.tables.execute(f"DROP SCHEMA {name} {'CASCADE' * is_postgresql}")


def count(app, table):
    with app.tables.engine.connect() as connection:
        return connection.exec_driver_sql(f"SELECT count(*) FROM {table}").scalar()


def process_id(app):
    function = "pg_backend_pid" if app.engine.name == "postgresql" else "connection_id"
    with app.engine.connect() as connection:
        return connection.exec_driver_sql(f"SELECT {function}()").scalar()


SELECTIONS = {
    "SET": lambda db, name: sql(db, f"SET search_path TO {name}"),
    "set_config": lambda db, name: db.scalar(sa.select(sa.func.set_config("search_path", name, False))),
}


@on(*POSTGRESQL)
@each_form
@pytest.mark.parametrize("select", SELECTIONS.values(), ids=SELECTIONS)
def test_a_copy_is_recognized_after_the_work_has_selected_a_schema(app, tenant, form, select):
    for _ in range(2):
        app.deliver(form, lambda db: (select(db, tenant), write(db)))
    assert (app.stored().markers, count(app, f"{tenant}.inbox"), count(app, f"{tenant}.work")) == (1, 0, 1)


@on(*MYSQL)
@each_form
def test_a_rollback_does_not_leave_the_next_claim_in_another_database(app, tenant, form):
    with suppress(TimeoutError):
        app.deliver(form, lambda db: (sql(db, f"USE {tenant}"), fail()))
    app.deliver(form)
    assert (app.stored(), count(app, f"{tenant}.inbox")) == (("a", 1), 0)


@on("psycopg", "asyncpg")
@each_form
def test_a_connection_that_still_has_the_shared_inbox_is_kept(app, tenant, form):
    app.tables.execute(f"DROP TABLE {tenant}.inbox")
    app.connect()
    before = process_id(app)
    for message in "121":
        app.deliver(form, lambda db: (sql(db, f"SET search_path TO {tenant}, public"), write(db)), message)
    assert (process_id(app), app.stored().markers, count(app, f"{tenant}.work")) == (before, 2, 2)
    app.connect()


def selection(app, name):
    return f"SET search_path TO {name}" if app.engine.name == "postgresql" else f"USE {name}"


@on("psycopg", "asyncpg", "pymysql")
@each_form
def test_a_connection_is_kept_if_the_work_restores_its_schema(app, tenant, form):
    def work(db):
        sql(db, selection(app, tenant))
        write(db)
        sql(db, selection(app, app.engine.dialect.default_schema_name))

    before = process_id(app)
    for message in "121":
        app.deliver(form, work, message)
    assert (process_id(app), app.stored().markers, count(app, f"{tenant}.work")) == (before, 2, 2)


@on("psycopg", "asyncpg")
@each_form
def test_a_savepoint_undoes_the_restoring_statement(app, tenant, form):
    def work(db):
        sql(db, selection(app, tenant))
        write(db)
        with suppress(TimeoutError), db.begin_nested():
            sql(db, selection(app, "public"))
            fail()

    for _ in range(2):
        app.deliver(form, work)
    assert (app.stored().markers, count(app, f"{tenant}.inbox"), count(app, f"{tenant}.work")) == (1, 0, 1)


@on("psycopg")
def test_a_later_transaction_does_not_make_a_redirected_connection_fit_again(app, tenant):
    with app.engine.connect() as connection:
        for message in "12":
            app.deliver(BLOCK, lambda db: sql(db, selection(app, tenant)), message, sessionmaker(connection))
    app.deliver(BLOCK, write, "3")
    assert app.stored() == ("a", 2)


@on("psycopg", "asyncpg", *MYSQL)
def test_a_caller_can_select_its_tenant_before_the_claim_and_again_in_a_service(app, tenant):
    select = selection(app, tenant)
    app.connect()
    before = process_id(app)
    for _ in range(2):
        with app.begin() as db:
            sql(db, select)
            if app.claim(db):
                with app.service(db) as inner:
                    sql(inner, select)
                    write(inner)
    assert (process_id(app), count(app, f"{tenant}.inbox"), count(app, f"{tenant}.work")) == (before, 1, 1)
    app.connect()


@on("psycopg", "asyncpg")
def test_a_caller_can_claim_for_two_tenants_in_one_transaction(app, tenant):
    with app.begin() as db:
        for schema in ("public", tenant):
            sql(db, f"SET search_path TO {schema}")
            assert app.claim(db)
            write(db)
    assert (app.stored(), count(app, f"{tenant}.inbox"), count(app, f"{tenant}.work")) == (("a", 1), 1, 1)
