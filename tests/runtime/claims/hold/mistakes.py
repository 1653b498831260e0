"""The ways in which a message's work can end its transaction early."""

from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import awaited, driver_of, fail, sql, write
from tests.runtime.claims.hold.drivers import EVERY_DRIVER, MYSQL, POSTGRESQL, REAL_DRIVERS, SQLITE

# asyncpg prepares every statement, so it accepts only one in a string.
SEVERAL_STATEMENTS = tuple(driver for driver in POSTGRESQL if driver != "asyncpg")


def execute(statement):
    return lambda db: sql(db, statement)


def caught(*actions):
    """Return a step that runs each action, and ignores its error."""

    def step(db):
        for action in actions:
            with suppress(Exception):
                action(db)

    return step


def after_a_write(*steps):
    """Return work that writes "a", and then runs each step."""

    def work(db):
        write(db)
        for step in steps:
            step(db)

    return work


def commit_on_dbapi(db):
    """Commit on the driver's connection, or on SQLAlchemy's adapter of an async one."""
    db.connection().connection.dbapi_connection.commit()


def commit_on_driver(db):
    _end_on_driver(driver_of(db), "commit")


def roll_back_on_driver(db):
    _end_on_driver(driver_of(db), "rollback")


def _end_on_driver(driver, method):
    awaited(getattr(driver, method)() if hasattr(driver, method) else driver.execute(method.upper()))  # asyncpg


def restart_on_driver(db):
    connection = db.connection().connection.dbapi_connection
    connection.rollback()
    connection.cursor().execute("INSERT INTO work VALUES ('c')")
    connection.commit()


def roll_back_and_write_on_driver(db):
    cursor = db.connection().connection.cursor()
    roll_back_on_driver(db)
    cursor.execute("INSERT INTO work VALUES ('c')")


def fail_on_driver(db):
    db.connection().connection.dbapi_connection.cursor().execute("SELECT nothing")


def in_other_session(end):
    def step(db):
        with Session(db.get_bind()) as other:
            other.execute(sa.text("SELECT 1"))
            end(other)

    return step


def commit_unused_session(db):
    with Session(db.get_bind()) as other:
        other.connection()
        other.commit()


def write_c(db):
    write(db, "c")


class Mistake(NamedTuple):
    """`steps` is the work: "a" and "b" are its writes, "M" is the mistake, and "!" fails the first attempt."""

    make: Callable[[Session], object]
    steps: str
    drivers: tuple[str, ...] = EVERY_DRIVER
    shares_connection: bool = False

    def work(self, is_first):
        def work(db):
            for step in self.steps:
                if step == "M":
                    self.make(db)
                elif step != "!":
                    write(db, step)
                elif is_first:
                    fail()

        return work


COMMITS = {
    "session.commit()": Mistake(Session.commit, "aM!b"),
    "connection.commit()": Mistake(lambda db: db.connection().commit(), "aM!b", REAL_DRIVERS),
    "pool's commit()": Mistake(lambda db: db.connection().connection.commit(), "aM!b", REAL_DRIVERS),
    "driver's commit()": Mistake(commit_on_driver, "aM!b"),
    "COMMIT": Mistake(execute("COMMIT"), "aM!b"),
    "UPDATE and END": Mistake(execute("UPDATE work SET part = part; END"), "aM!b", SEVERAL_STATEMENTS),
    "executescript": Mistake(lambda db: awaited(driver_of(db).executescript("SELECT 1")), "aM!b", SQLITE),
    "TRUNCATE": Mistake(execute("TRUNCATE scratch"), "aM!b", MYSQL),
    "ANALYZE TABLE": Mistake(execute("ANALYZE TABLE scratch"), "aM!b", MYSQL),
    "executable comment": Mistake(execute("/*!50000 COMMIT */"), "aM!b", MYSQL),
    "SET autocommit": Mistake(execute("SET autocommit = 1"), "aM!b", MYSQL),
    "procedure commits": Mistake(execute("CALL settle()"), "aM!b", MYSQL),
    "StaticPool, other session commits": Mistake(in_other_session(Session.commit), "aM!b", shares_connection=True),
    "StaticPool, unused session commits": Mistake(commit_unused_session, "aM!b", shares_connection=True),
}
ROLLBACKS = {
    "session.rollback()": Mistake(Session.rollback, "abM", REAL_DRIVERS),
    "session.close()": Mistake(Session.close, "abM"),
    "connection.rollback()": Mistake(lambda db: db.connection().rollback(), "abM"),
    "pool's rollback()": Mistake(lambda db: db.connection().connection.rollback(), "aMb"),
    "driver's rollback()": Mistake(roll_back_on_driver, "aMb"),
    "ROLLBACK": Mistake(execute("ROLLBACK"), "aMb"),
    "ROLLBACK AND CHAIN": Mistake(execute("ROLLBACK AND CHAIN"), "aMb", POSTGRESQL + MYSQL),
    "procedure rolls back": Mistake(execute("CALL give_up()"), "aMb", MYSQL),
    "StaticPool, other session closes": Mistake(in_other_session(Session.close), "aMb", shares_connection=True),
    "caught error": Mistake(caught(execute("INSERT INTO customer VALUES (1)")), "abM"),
    "caught error on the driver": Mistake(caught(fail_on_driver), "abM", POSTGRESQL),
}
# After the transaction has ended, these write "c", and most commit again.
RESTARTS = {
    "session.commit(), caught, twice": Mistake(
        caught(Session.commit, Session.rollback, write_c, Session.commit), "abM"
    ),
    "COMMIT, caught, twice": Mistake(caught(execute("COMMIT"), write_c, execute("COMMIT")), "abM"),
    "ROLLBACK, write, COMMIT": Mistake(caught(execute("ROLLBACK"), write_c, execute("COMMIT")), "abM"),
    "ROLLBACK AND CHAIN, write, COMMIT": Mistake(
        caught(execute("ROLLBACK AND CHAIN"), write_c, execute("COMMIT")), "abM", POSTGRESQL + MYSQL
    ),
    "restart in one string": Mistake(
        execute("ROLLBACK; INSERT INTO work VALUES ('c'); COMMIT"), "abM", SEVERAL_STATEMENTS
    ),
    "restart on the driver": Mistake(restart_on_driver, "abM"),
    "rollback and write on the driver": Mistake(roll_back_and_write_on_driver, "abM"),
}
MISTAKES = COMMITS | ROLLBACKS | RESTARTS
# What these do depends on the driver. The others depend on the database, and on psycopg, which has a hold of its own.
_ON_EACH_DRIVER = {
    "pool's commit()",
    "driver's commit()",
    "executescript",
    "StaticPool, unused session commits",
    "session.rollback()",
    "driver's rollback()",
    "caught error on the driver",
    "restart on the driver",
    "rollback and write on the driver",
}


def mistakes_on(*drivers):
    """Pair each mistake's name with those of `drivers` that can make it, or with all if it depends on the driver."""
    return [
        (name, driver)
        for name, mistake in MISTAKES.items()
        for driver in mistake.drivers
        if driver in drivers or name in _ON_EACH_DRIVER
    ]


def send_with_mistake(app, form, name):
    """Send a message twice at most, and return the `Result`."""
    mistake = MISTAKES[name]
    if mistake.shares_connection:
        app.connect(poolclass=sa.StaticPool)
    return app.send(form, mistake.work(is_first=True), mistake.work(is_first=False))
