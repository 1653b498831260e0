"""On MySQL and MariaDB, the work reads the snapshot of the route's first query, as it does without an inbox."""

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.application import CONSUME, fail, sql, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.requests import request
from tests.runtime.claims.hold.tables import Stored

each_server = on("pymysql", "asyncmy-on-mysql")


def without_inbox(route, work):
    work(route.db)
    route.db.commit()


def consume(route, work):
    route.consume(work)


def begin(route, work):
    with route.app.entered(route.app.caller.begin(route.given)):
        if route.app.claim(route.db):
            work(route.db)


each_call = pytest.mark.parametrize("run", [consume, begin])
each_call_and_none = pytest.mark.parametrize("run", [without_inbox, consume, begin])


@pytest.fixture(autouse=True)
def invoice(tables):
    tables.execute("CREATE TABLE invoice (paid INT)", "CREATE TABLE payment (cents INT)")
    tables.execute("INSERT INTO invoice VALUES (0)")
    yield
    tables.execute("DROP TABLE invoice, payment")


def stored_total(app):
    with app.tables.engine.connect() as connection:
        return connection.scalar(sa.text("SELECT paid FROM invoice"))


def pay_in_another_request(app):
    app.tables.execute("INSERT INTO payment VALUES (5)", "UPDATE invoice SET paid = paid + 5")


def has_snapshot_isolation(app):
    with app.tables.engine.connect() as connection:
        return bool(connection.exec_driver_sql("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'").all())


def connect(app, snapshot_isolation, **options):
    """Change to a new engine. The default of `innodb_snapshot_isolation` depends on MariaDB's version."""
    engine = app.connect(**options)
    if has_snapshot_isolation(app):
        setting = f"SET innodb_snapshot_isolation = {snapshot_isolation}"
        sa.event.listen(engine, "connect", lambda driver, _: driver.cursor().execute(setting))


@on("pymysql")
@each_call_and_none
def test_mariadb_reports_an_update_since_the_routes_query(app, run):
    if not has_snapshot_isolation(app):
        pytest.skip("this version of MariaDB lacks innodb_snapshot_isolation")
    connect(app, "ON")

    def pay(meanwhile):
        with request(app) as route:
            paid = sql(route.db, "SELECT paid FROM invoice").scalar()
            meanwhile()
            run(route, lambda db: sql(db, f"UPDATE invoice SET paid = {paid + 10}"))

    with pytest.raises(sa.exc.OperationalError, match="1020") as raised:
        pay(lambda: pay_in_another_request(app))
    assert app.managed.classify(raised.value).name == "TRANSIENT"
    pay(lambda: None)
    assert stored_total(app) == 15


@each_server
@each_call_and_none
@pytest.mark.parametrize(("step", "total"), [("none", 10), ("READ COMMITTED", 15), ("commit", 15)])
def test_a_sum_after_a_lock_is_current_only_after_a_step_of_the_manual(app, run, step, total):
    def pay(db):
        sql(db, "SELECT paid FROM invoice FOR UPDATE").all()
        sql(db, "INSERT INTO payment VALUES (10)")
        cents = sql(db, "SELECT SUM(cents) FROM payment").scalar()
        sql(db, f"UPDATE invoice SET paid = {cents}")

    connect(app, "OFF", **({"isolation_level": step} if step == "READ COMMITTED" else {}))
    with request(app) as route:
        sql(route.db, "SELECT paid FROM invoice").all()
        pay_in_another_request(app)
        if step == "commit":
            route.db.commit()
        run(route, pay)
    assert stored_total(app) == total


@each_server
@each_call
def test_a_copy_is_a_duplicate_although_the_snapshot_lacks_its_marker(app, rival, run):
    def markers(db):
        return sql(db, "SELECT count(*) FROM inbox").scalar()

    connect(app, "OFF")
    with request(app) as route:
        assert markers(route.db) == 0
        rival.deliver(CONSUME)
        assert markers(route.db) == 0
        run(route, write)
    assert app.stored() == Stored("a", 1)


@on("pymysql")
@each_call
def test_the_write_of_a_routes_function_rolls_back_with_failed_work(app, run):
    app.tables.execute(
        "CREATE OR REPLACE FUNCTION pay() RETURNS INT DETERMINISTIC BEGIN UPDATE invoice SET paid = 5; RETURN 1; END"
    )
    with request(app) as route:
        sql(route.db, "SELECT pay()").all()
        with pytest.raises(TimeoutError, match="a temporary failure"):
            run(route, fail)
    assert stored_total(app) == 0
