"""A statement that is interrupted outside any claim must not leave its reply to the pool's next claim."""

import sys
from contextlib import contextmanager, suppress

import pytest
from sqlalchemy import NullPool
from sqlalchemy.exc import StatementError

from tests.runtime.claims.hold.application import BLOCK, GUARDED_FORMS, RETURNED, driver_of, sql, write
from tests.runtime.claims.hold.drivers import on
from tests.runtime.claims.hold.interruptions import SoftTimeLimit
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR

# The call in each driver that follows the sending of a statement.
READS_REPLY = {"_read_query_result", "_readresponse", "recv", "_do_get_result"}


@contextmanager
def time_limit_before_the_reply():
    def interrupt(frame, event, function):
        name = {"call": frame.f_code.co_name, "c_call": getattr(function, "__name__", "")}.get(event)
        if name in READS_REPLY:
            raise SoftTimeLimit

    previous = sys.getprofile()
    sys.setprofile(interrupt)
    try:
        yield
    finally:
        sys.setprofile(previous)


@on("pymysql", "pymysql-as-mysql", "mariadb", "mysql-connector", "mysqlclient")
@pytest.mark.parametrize("statement", ["UPDATE work SET part = part", "SELECT 1"])
def test_a_time_limit_interrupts_another_task(app, statement):
    app.connect(connect_args={"use_pure": True} if app.driver == "mysql-connector" else {})
    app.deliver(BLOCK, write, "earlier")
    with app.session() as db:
        connection = db.connection()
        # MySQL Connector is interrupted in a ping, whose error SQLAlchemy wraps.
        with pytest.raises((SoftTimeLimit, StatementError)), time_limit_before_the_reply():
            sql(db, statement)
        assert connection.invalidated  # Otherwise the following claim could wait forever.
    assert app.send(BLOCK, write) == ((RETURNED,), "aa", 2)


@on("pymysql", "aiomysql")
def test_a_row_cannot_be_decoded(app):
    app.deliver(BLOCK, write, "earlier")
    with pytest.raises(ZeroDivisionError), app.session() as db:
        driver = driver_of(db)
        driver.decoders = dict.fromkeys(driver.decoders, lambda _: 1 / 0)
        sql(db, "SELECT 1 UNION SELECT 2")
    assert app.send(BLOCK, write) == ((RETURNED,), "aa", 2)


class Unprintable:
    def __str__(self):
        raise RuntimeError("no text")


@on("pymysql", "aiomysql")
@pytest.mark.parametrize(
    "parameters", [{"prat": "x"}, {"part": "\ud83d"}, {"part": Unprintable()}], ids=["missing", "surrogate", "encoder"]
)
def test_a_bad_parameter_outside_a_claim_keeps_the_transaction(app, parameters):
    app.deliver(BLOCK, write, "earlier")
    with app.begin() as db:
        write(db, "b")
        with suppress(KeyError, UnicodeEncodeError, RuntimeError, TypeError):
            db.connection().exec_driver_sql("INSERT INTO work VALUES (%(part)s)", parameters)
    assert app.stored().work.replace("?", "") == "ab"


@on("pg8000")
@pytest.mark.parametrize("form", GUARDED_FORMS)
@pytest.mark.parametrize("spec", [{}, WITHOUT_CURSOR], ids=["cursor", "no cursor"])
def test_an_encoding_error_on_a_raw_cursor_cannot_hide_a_failed_commit(app, form):
    def work(db):
        sql(db, "CREATE TEMPORARY TABLE once (id int UNIQUE INITIALLY DEFERRED)")
        sql(db, "INSERT INTO once VALUES (1), (1)")
        with suppress(UnicodeEncodeError):
            db.connection().connection.cursor().execute("INSERT INTO work VALUES (%s)", ("\ud83d",))

    assert app.send(form, work, write) == (("AtomicityError", RETURNED), "a", 1)


@on("pg8000")
def test_a_custom_adapter_is_not_taken_for_an_unread_reply(app):
    def work(db):
        for oid in (23, 25):  # integer, text
            driver_of(db).register_in_adapter(oid, lambda text: f"<{text}>")
        write(db)

    app.connect(poolclass=NullPool)
    assert app.send(BLOCK, work) == ((RETURNED,), "a", 1)
