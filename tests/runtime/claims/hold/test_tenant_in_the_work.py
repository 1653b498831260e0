"""A hold that looks for its marker before the commit must find it, although the work has selected a tenant."""

from uuid import uuid4

import pytest

from tests.runtime.claims.hold.application import BLOCK, CONSUME, GUARDED_FORMS, RETURNED, Result, fail, sql, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.mistakes import commit_on_driver
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR

without_cursor = pytest.mark.parametrize("spec", [WITHOUT_CURSOR], ids=["without cursor"])
STORED = Result((RETURNED,), "a", 1)
SELECTIONS = {
    "path": "SET LOCAL search_path TO {}",
    "schema": "SET LOCAL SCHEMA '{}'",
    "role": "SET LOCAL ROLE {}",
    "function": "SELECT set_config('role', '{0}', true), set_config('search_path', '{0}', true)",
}
ROLE_AND_PATH = "SELECT current_setting('role') || ' ' || current_setting('search_path')"


@pytest.fixture
def tenant(tables):
    """Provide a role and its schema. The role can write `work` through a view, and has no right on the inbox."""
    name = f"tenant_{uuid4().hex}"
    tables.execute(
        f"CREATE ROLE {name}",
        f"CREATE SCHEMA {name} AUTHORIZATION {name}",
        f"CREATE VIEW {name}.work AS SELECT * FROM public.work",
        f"GRANT INSERT ON {name}.work TO {name}",
    )
    yield name
    tables.execute(f"DROP OWNED BY {name} CASCADE", f"DROP ROLE {name}")


@on("psycopg", "psycopg2", "pg8000", "asyncpg")
@without_cursor
@pytest.mark.parametrize("selection", SELECTIONS)
def test_work_can_set_its_role_or_path(app, tenant, selection):
    def work(db):
        sql(db, SELECTIONS[selection].format(tenant))
        write(db)

    for form in GUARDED_FORMS:
        app.tables.clear()
        assert [app.send(form, work) for _copy in range(2)] == [STORED, STORED], form


@on("psycopg")
@without_cursor
def test_a_deferred_trigger_runs_as_the_tenant(app, tenant):
    app.tables.execute(
        f"""CREATE FUNCTION {tenant}.record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO work SELECT 'b' WHERE ({ROLE_AND_PATH}) = '{tenant} {tenant}'; RETURN NULL;
        END $$""",
        f"""CREATE CONSTRAINT TRIGGER record AFTER INSERT ON work INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.part = 'a') EXECUTE FUNCTION {tenant}.record()""",
    )
    result = app.send(BLOCK, lambda db: (sql(db, SELECTIONS["function"].format(tenant)), write(db)))
    assert result == Result((RETURNED,), "ab", 1)


@on("psycopg")
@without_cursor
def test_a_lost_marker_is_noticed_as_the_tenant(app, tenant):
    def work(db):
        sql(db, "DELETE FROM inbox")
        sql(db, SELECTIONS["role"].format(tenant))
        write(db)

    assert app.send(BLOCK, work) == Result(("AtomicityError",), "", 0)


def write_and_map_schemas(db):
    write(db)
    db.connection().execution_options(schema_translate_map={None: "elsewhere"})


@on("pymysql", "asyncmy-on-mysql", "pymssql")
def test_work_can_give_the_connection_a_schema_map(app):
    for form in (BLOCK, CONSUME):
        app.tables.clear()
        assert app.send(form, write_and_map_schemas) == STORED, form


@on("pymysql")
def test_an_escaped_marker_is_deleted_despite_the_works_schema_map(app):
    result = app.send(BLOCK, lambda db: (write_and_map_schemas(db), commit_on_driver(db), fail()))
    assert result == Result(("AtomicityError",), "a", 0)
