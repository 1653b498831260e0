"""A statement whose result the claim would silently change raises. Its nearest correct forms still work."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import BLOCK, GUARDED_FORMS, sql, write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, SQLITE, on
from tests.runtime.claims.hold.tables import NOTHING

each_form = pytest.mark.parametrize("form", GUARDED_FORMS)
LAST_ID = {"postgresql": "lastval()", "sqlite": "last_insert_rowid()"}
ORDERS = sa.Table("late_order", sa.MetaData(), sa.Column("id", sa.Integer, primary_key=True))


def last_id(db):
    return sql(db, f"SELECT {LAST_ID.get(db.get_bind().name, 'LAST_INSERT_ID()')}").scalar()


def insert_order(db):
    return db.execute(ORDERS.insert()).inserted_primary_key[0]


def run_at_connect(app, statement):
    @sa.event.listens_for(app.connect(), "connect")
    def execute(driver, _entry):
        cursor = driver.cursor()
        cursor.execute(statement)
        cursor.close()


@on(*MAIN_DRIVERS)
@each_form
@pytest.mark.parametrize(
    "earlier", ["SELECT id FROM customer", "UPDATE work SET part = lower(part)", "DELETE FROM work WHERE part IN ('z')"]
)
def test_the_work_cannot_take_the_markers_id_for_its_own(app, form, earlier):
    with pytest.raises(app.package_of(form).AtomicityError, match="would return the marker's id"):
        app.deliver(form, lambda db: (sql(db, earlier).close(), write(db, str(last_id(db)))))
    assert app.stored() == NOTHING


@on(*MAIN_DRIVERS)
def test_the_last_id_is_known_before_the_claim_and_after_an_insert(app):
    ORDERS.create(app.tables.engine, checkfirst=True)
    with app.begin() as db:
        assert insert_order(db) == last_id(db)
        assert app.claim(db)
        assert sql(db, "SELECT 'lastval()' -- LAST_INSERT_ID()").scalar() == "lastval()"
        assert insert_order(db) == last_id(db)
    assert app.stored() == ("", 1)


@on("psycopg")
@pytest.mark.parametrize(
    "statements", [["SELECT nextval('{}')", "SELECT lastval()"], ["SELECT nextval('{}'), lastval()"]]
)
def test_a_function_can_generate_the_last_id(app, statements):
    ORDERS.create(app.tables.engine, checkfirst=True)
    values = []
    app.deliver(
        BLOCK, lambda db: [values.extend(sql(db, text.format("late_order_id_seq")).one()) for text in statements]
    )
    assert values[0] == values[1]


@on("psycopg", "pymysql")
def test_an_update_can_generate_the_last_id(app):
    ORDERS.create(app.tables.engine, checkfirst=True)
    on_postgresql = app.engine.name == "postgresql"
    new_id = "nextval('late_order_id_seq')" if on_postgresql else "LAST_INSERT_ID(id + 1000)"
    with app.begin() as db:
        old_id = insert_order(db)
        assert app.claim(db)
        sql(db, f"UPDATE late_order SET id = {new_id} WHERE id = {old_id}")
        assert last_id(db) == old_id + (1 if on_postgresql else 1000)


@on(*SQLITE)
@each_form
@pytest.mark.parametrize(("before", "wanted"), [("OFF", "= ON"), ("ON", "('off')"), ("ON", "=0")])
def test_foreign_keys_must_be_set_when_the_engine_connects(app, form, before, wanted):
    def work(db):
        sql(db, f"PRAGMA foreign_keys {wanted}")
        assert sql(db, "PRAGMA foreign_keys").scalar() == (before == "OFF")

    run_at_connect(app, f"PRAGMA foreign_keys = {before}")
    with pytest.raises(app.package_of(form).AtomicityError, match=r"foreign_keys cannot change.*`connect`"):
        app.deliver(form, work)
    run_at_connect(app, f"PRAGMA foreign_keys {wanted}")
    app.deliver(form, work)
    assert app.stored() == ("", 1)


@on("pymysql", "asyncmy-on-mysql")
@each_form
@pytest.mark.parametrize("setting", ["TRANSACTION ISOLATION LEVEL READ COMMITTED", "{}_isolation = 'READ-COMMITTED'"])
def test_the_isolation_level_must_be_set_when_the_engine_connects(app, form, setting):
    statement = "SET SESSION " + setting.format("tx" if app.tables.engine.dialect.is_mariadb else "transaction")
    with pytest.raises(app.package_of(form).AtomicityError, match=r"isolation level cannot change.*`connect`"):
        app.deliver(form, lambda db: sql(db, statement))
    run_at_connect(app, statement)
    app.deliver(form, lambda db: sql(db, statement))
    assert app.stored() == ("", 1)
