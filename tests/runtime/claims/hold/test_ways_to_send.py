"""Each way in which SQLAlchemy sends a statement works inside a claim.

They differ in the dialect's event, and in how complete the execution context is by then.
"""

from contextlib import contextmanager, suppress

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, CONSUME, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, POSTGRESQL, SQLITE, on
from tests.runtime.claims.hold.tables import WORK

each_form = pytest.mark.parametrize("form", [BLOCK, CONSUME])


@contextmanager
def created(app, item):
    item.create(app.tables.engine)
    try:
        yield item
    finally:
        item.drop(app.tables.engine)


def invoices(*key_arguments, returning=True, **key_options):
    key = sa.Column("id", sa.Integer, *key_arguments, primary_key=True, **key_options)
    return sa.Table("invoice", sa.MetaData(), key, sa.Column("cents", sa.Integer), implicit_returning=returning)


@on(*MAIN_DRIVERS)
@each_form
def test_one_many_and_no_parameters(app, form):
    def work(db):
        db.execute(WORK.insert(), {"part": "a"})
        db.execute(WORK.insert(), [{"part": "b"}, {"part": "c"}])
        db.connection().exec_driver_sql("INSERT INTO work VALUES ('d')", execution_options={"no_parameters": True})
        sql(db, "INSERT INTO work VALUES ('e')")
        write(db, db.scalar(sa.func.lower("F")))

    app.deliver(form, work)
    assert app.stored() == ("abcdef", 1)


@on(*POSTGRESQL, *SQLITE, "pymysql")
@each_form
def test_insert_of_many_values_in_pages(app, form):
    def work(db):
        insert = WORK.insert().returning(WORK.c.part).execution_options(insertmanyvalues_page_size=2)
        assert sorted(db.scalars(insert, [{"part": part} for part in "abc"])) == ["a", "b", "c"]

    app.deliver(form, work)
    assert app.stored() == ("abc", 1)


@on(*POSTGRESQL, "pymysql")
@each_form
def test_sequence(app, form):
    with created(app, sa.Sequence("invoice_number", start=7)) as numbers:
        app.deliver(form, lambda db: write(db, str(db.scalar(numbers))))
    assert app.stored() == ("7", 1)


@on(*MAIN_DRIVERS)
@each_form
def test_key_is_read_from_its_sql_default_before_the_insert(app, form):
    with created(app, invoices(default=sa.func.abs(-7), returning=False)) as table:
        app.deliver(form, lambda db: write(db, str(db.execute(table.insert()).inserted_primary_key.id)))
    assert app.stored() == ("7", 1)


@on("psycopg", "asyncpg")
@each_form
def test_serial_key_is_read_before_the_insert(app, form):
    with created(app, invoices(returning=False)) as table:
        app.deliver(form, lambda db: write(db, str(db.execute(table.insert()).inserted_primary_key.id)))
    assert app.stored() == ("1", 1)


@on(*MAIN_DRIVERS)
def test_default_that_runs_a_query_of_its_own(app):
    def query(context):
        return context.connection.scalar(sa.select(7))

    with created(app, invoices(default=query)) as table:
        app.deliver(BLOCK, lambda db: write(db, str(db.execute(table.insert()).inserted_primary_key.id)))
    assert app.stored() == ("7", 1)


@on("psycopg", *SQLITE)
def test_ddl(app):
    def work(db):
        table = invoices()
        table.create(db.connection(), checkfirst=True)
        write(db)
        table.drop(db.connection())

    app.deliver(BLOCK, work)
    assert app.stored() == ("a", 1)


@on(*MAIN_DRIVERS)
@each_form
def test_reflection_in_a_named_schema(app, form):
    def work(db):
        inspector = sa.inspect(db.connection())
        schema = inspector.default_schema_name
        assert not inspector.has_table("missing", schema)
        table = sa.Table("work", sa.MetaData(), schema=schema, autoload_with=db.connection())
        db.execute(table.insert().values(part="a"))

    app.deliver(form, work)
    assert app.stored() == ("a", 1)


@on(*SQLITE)
def test_the_works_own_failed_query_is_not_reflection(app):
    def work(db):
        write(db)
        with suppress(sa.exc.OperationalError):
            sql(db, "SELECT sql FROM missing.sqlite_master")

    assert app.send(BLOCK, work) == (("AtomicityError",), "", 0)
