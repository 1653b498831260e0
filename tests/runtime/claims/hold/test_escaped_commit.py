"""A commit that the database cannot stop, and the marker that it stores.

That marker is deleted only if the work then fails. It is never deleted after the delivery's own COMMIT was sent, and
neither is the marker of another delivery. This is the rule on MySQL, MariaDB and SQL Server, and on PostgreSQL with
`hold_cursor: false`.
"""

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import (
    BLOCK,
    CONSUME,
    EXPLICIT,
    GUARDED_FORMS,
    RETURNED,
    Result,
    fail,
    sql,
    write,
)
from tests.runtime.claims.hold.drivers import MYSQL, POSTGRESQL, SQL_SERVER_DRIVERS, on, on_sync
from tests.runtime.claims.hold.limits import AUTOCOMMITS
from tests.runtime.claims.hold.mistakes import commit_on_driver, roll_back_on_driver
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR

DRIVERS = MYSQL + SQL_SERVER_DRIVERS + POSTGRESQL
each_form = pytest.mark.parametrize("form", GUARDED_FORMS)


@pytest.fixture
def spec(driver):
    return WITHOUT_CURSOR if driver in POSTGRESQL else {}


def steps(letters, commit=commit_on_driver):
    """Return work that commits for "C", fails for "!", and writes any other letter."""

    def work(db):
        for letter in letters:
            if letter == "C":
                commit(db)
            elif letter == "!":
                fail()
            else:
                write(db, letter)

    return work


def call_procedure(db):
    sql(db, "CALL settle()")


RESULTS = {
    "nothing fails": (("aCb",), Result((RETURNED,), "ab", 1)),
    "commit is the last step": (("abC",), Result((RETURNED,), "ab", 1)),
    "fails before the commit": (("a!", "aCb"), Result(("TimeoutError", RETURNED), "ab", 1)),
    "fails after the commit": (("aC!", "aCb"), Result(("AtomicityError", RETURNED), "aab", 1)),
    "fails after a further write": (("aCb!", "aCb"), Result(("AtomicityError", RETURNED), "aab", 1)),
    "fails after all work": (("abC!", "abC"), Result(("AtomicityError", RETURNED), "aabb", 1)),
}


def results_of_each_form(app, works):
    results = {}
    for form in GUARDED_FORMS:
        app.tables.clear()
        results[form] = app.send(form, *works)
    return results


@on(*DRIVERS)
@pytest.mark.parametrize("case", RESULTS)
def test_commit_on_the_driver(app, case):
    attempts, expected = RESULTS[case]
    if case == "fails after a further write" and app.driver in AUTOCOMMITS:
        expected = expected._replace(work="aabb")
    assert results_of_each_form(app, list(map(steps, attempts))) == dict.fromkeys(GUARDED_FORMS, expected)


@on(*MYSQL)
@pytest.mark.parametrize("case", RESULTS)
def test_commit_in_a_procedure(app, case):
    attempts, expected = RESULTS[case]
    works = [steps(letters, call_procedure) for letters in attempts]
    assert results_of_each_form(app, works) == dict.fromkeys(GUARDED_FORMS, expected)


@on(*DRIVERS)
def test_every_marker_of_a_failed_batch_is_deleted(app):
    app.deliver(BLOCK, steps("o"), "old")
    with pytest.raises(app.caller.AtomicityError), app.begin() as db, app.batch(db, ["1", "old", "2"]):
        steps("aC!")(db)
    assert app.stored() == ("ao", 1)
    with app.begin() as db, app.batch(db, ["1", "old", "2"]) as new:
        assert list(new) == ["1", "2"]


# The marker stays.


@on(*(driver for driver in DRIVERS if driver != "psycopg2"))  # It accepts no wrapper for a connection.
@each_form
def test_marker_stays_after_its_own_commit_raised(app, form):
    """The server has committed, and an exception arrives before the driver returns."""
    failures = []

    class Interrupted:
        def __init__(self, connection):
            vars(self)["connection"] = connection

        def __getattr__(self, name):
            return getattr(self.connection, name)

        def __setattr__(self, name, value):
            setattr(self.connection, name, value)

        def commit(self):
            self.connection.commit()
            if failures:
                raise failures.pop()

    engine = app.connect()
    with engine.connect():
        pass  # The dialect has now examined a connection of the driver's own class.
    engine.dispose()

    @sa.event.listens_for(engine, "do_connect")
    def connect(dialect, _record, arguments, options):
        return Interrupted(dialect.connect(*arguments, **options))

    def work(db):
        steps("ab")(db)
        failures.append(TimeoutError())

    assert app.send(form, work, steps("ab")) == Result(("TimeoutError", RETURNED), "ab", 1)


@on(*DRIVERS)
@pytest.mark.parametrize("letters", ["ab", "aCb"])
def test_marker_stays_if_a_listener_raises_after_the_commit(app, letters):
    def work(db):
        sa.event.listen(db, "after_commit", fail)
        steps(letters)(db)

    for form in GUARDED_FORMS:
        app.tables.clear()
        with pytest.raises(Exception, match=r"a temporary failure|'committed' state"):
            app.deliver(form, work)
        assert app.stored() == ("ab", 1)


@on(*SQL_SERVER_DRIVERS)
@each_form
def test_nothing_is_deleted_after_the_server_answered_the_commit_with_an_error(app, form):
    """Error 40197 leaves the outcome unknown."""
    database = app.tables.database
    app.connect()  # The stand-in follows a script once on each connection.

    def work(db):
        steps("abC")(db)
        database.script("^COMMIT", {"number": 40197, "text": "The service has encountered an error"})

    try:
        with pytest.raises(sa.exc.DBAPIError, match="encountered an error"):
            app.deliver(form, work)
    finally:
        database.configure(script={})
    assert app.stored() == ("ab", 1)


@on(*DRIVERS)
def test_marker_stays_if_the_session_rolls_back_after_an_explicit_commit(app):
    def work(db):
        steps("ab")(db)
        db.commit()
        steps("c!")(db)

    assert app.send(EXPLICIT, work) == Result(("TimeoutError",), "ab", 1)


@on_sync(*DRIVERS)
def test_marker_of_an_earlier_block_on_the_connection_stays(app):
    with app.engine.connect() as connection, Session(connection) as db:
        with db.begin():
            assert app.claim(db, "1")
            write(db, "a")
        with pytest.raises(TimeoutError), db.begin():
            assert app.claim(db, "2")
            steps("b!")(db)
    assert app.stored() == ("a", 1)


@on(*DRIVERS)
def test_marker_of_a_duplicate_stays(app):
    app.deliver(BLOCK, write, "old")
    with pytest.raises(app.caller.AtomicityError), app.begin() as db:
        assert [app.claim(db, message) for message in ("old", "new")] == [False, True]
        steps("bC!")(db)
    assert app.stored() == ("ab", 1)
    with app.begin() as db:
        assert not app.claim(db, "old")


def deliver_copy(rival):
    """Deliver message "1" in another instance, which writes "r"."""
    if rival.driver in SQL_SERVER_DRIVERS:
        # Unlike SQL Server, the stand-in would reuse the id of a row that was rolled back.
        rival.deliver(BLOCK, lambda db: None, "uses up an id")
        rival.tables.execute("DELETE FROM inbox")
    rival.deliver(BLOCK, steps("r"))


@on(*DRIVERS)
def test_marker_of_a_copy_stays_after_a_rollback_on_the_driver(app, rival):
    def work(db):
        write(db, "a")
        roll_back_on_driver(db)
        deliver_copy(rival)
        fail()

    assert results_of_each_form(app, [work]) == dict.fromkeys(GUARDED_FORMS, Result(("TimeoutError",), "r", 1))


@on(*DRIVERS)
def test_marker_of_a_copy_stays_after_the_escaped_one_was_purged(app, rival):
    def work(db):
        steps("aC")(db)
        app.tables.execute("DELETE FROM inbox")
        deliver_copy(rival)
        fail()

    assert results_of_each_form(app, [work]) == dict.fromkeys(GUARDED_FORMS, Result(("TimeoutError",), "ar", 1))


@on(*DRIVERS)
def test_marker_of_a_copy_is_not_taken_for_its_own(app, rival):
    """The work goes on after a rollback. Its later write must not commit next to the copy's work."""

    def work(db):
        write(db, "a")
        roll_back_on_driver(db)
        deliver_copy(rival)
        write(db, "b")

    assert results_of_each_form(app, [work]) == dict.fromkeys(GUARDED_FORMS, Result(("AtomicityError",), "r", 1))


# The documented limit: between such a commit and the rollback, the marker looks like that of finished work.


@on(*MYSQL)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_limit_lost_connection_after_a_procedures_commit_loses_the_rest(app, form):
    def work(db):
        steps("aC", call_procedure)(db)
        db.connection().invalidate()
        fail()

    assert app.send(form, work, steps("ab")) == Result(("TimeoutError", RETURNED), "a", 1)


@on(*MYSQL)
@pytest.mark.parametrize("form", [BLOCK, CONSUME])
def test_limit_copy_that_arrives_after_a_procedures_commit_is_acknowledged(app, rival, form):
    copies = []

    def work(db):
        steps("aC", call_procedure)(db)
        copies.append(rival.send(form, steps("ab")))
        fail()

    with pytest.raises(app.package_of(form).AtomicityError):
        app.deliver(form, work)
    assert copies == [Result((RETURNED,), "a", 1)]
    assert app.stored() == ("a", 0)
