"""Commits and rollbacks inside a `deduplicate_*` block, which only the runtime has."""

from contextlib import suppress

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import fail, write
from tests.runtime.claims.hold.drivers import (
    ALL_DRIVERS,
    REAL_DRIVERS,
    SAFE_TO_REFUSE,
    SQLITE,
    drivers_of,
    is_async,
    on,
)
from tests.runtime.claims.hold.mistakes import commit_on_dbapi
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR
from tests.runtime.claims.hold.tables import Part
from tests.runtime.guards.raw_driver import ROLLBACKS, roll_back_by_conflict, roll_back_by_method

pytestmark = [pytest.mark.tier("local"), pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")]
each_rollback = pytest.mark.parametrize("roll_back", [Session.rollback, roll_back_by_method], ids=["session", "driver"])
MYSQL_DRIVERS = drivers_of("mariadb", "mysql")
NOTHING = ("", set())
# These holds cannot refuse a commit on the driver.
without_a_refusal = pytest.mark.parametrize(
    ("driver", "has_cursor"), [(driver, False) for driver in (*MYSQL_DRIVERS, *drivers_of("postgresql"))]
)


@pytest.fixture
def runtime():
    return "copy"


@pytest.fixture
def has_cursor():
    return True


@pytest.fixture
def spec(driver, has_cursor):
    """Give the sync drivers a package for one dialect, which has simpler statements and guards."""
    if not has_cursor and ALL_DRIVERS[driver][0] == "postgresql":
        return WITHOUT_CURSOR
    return {} if is_async(driver) else {"dialects": ALL_DRIVERS[driver][0]}


@pytest.fixture
def tables(driver, tables_on):
    return tables_on(ALL_DRIVERS[driver][0], "wal")


def committed(app):
    """Return the committed work, and the ids of the messages that have a marker."""
    with app.tables.engine.connect() as connection:
        messages = set(connection.scalars(sa.select(app.caller.Marker.message_id)))
    return app.stored().work, messages


def add(db, part):
    """Leave a write for the next flush."""
    db.add(Part(part=part))


def deliver(app, db):
    with app.deduplicate(db) as is_new:
        if is_new:
            add(db, "a")
    return is_new


def send_commit(db):
    db.execute(sa.text("COMMIT"))


def assert_needs_rollback(app, db):
    for _ in range(2):
        with pytest.raises(sa.exc.InvalidRequestError):
            db.commit()
    db.rollback()
    db.commit()
    assert committed(app) == NOTHING
    assert deliver(app, db)
    db.commit()
    assert committed(app) == ("a", {"1"})


def assert_commits_nothing(app, db):
    with pytest.raises(sa.exc.PendingRollbackError):
        db.commit()
    db.rollback()
    assert committed(app) == NOTHING


# Commits that are stopped.


@on(*SAFE_TO_REFUSE)
def test_commit_is_stopped(app):
    stopped = app.caller.AtomicityError
    with app.session() as db:
        add(db, "e")
        for commit in (db.commit, db.get_transaction().commit, lambda: db.get_nested_transaction().commit()):
            with pytest.raises(stopped, match="was called before"), app.deduplicate(db):
                write(db)
                with pytest.raises(stopped):
                    commit()
            assert committed(app) == NOTHING
        db.commit()
    assert committed(app) == ("e", set())


@on(*SAFE_TO_REFUSE)
def test_refused_commit_leaves_an_earlier_claim_and_its_work(app):
    with app.session() as db:
        assert app.claim(db, "earlier")
        add(db, "e")
        with pytest.raises(app.caller.AtomicityError, match="was called before"), app.deduplicate(db):
            write(db)
            db.commit()
        db.commit()
    assert committed(app) == ("e", {"earlier"})


@on(*SAFE_TO_REFUSE)
def test_commit_in_sql_fails_the_whole_transaction(app):
    with app.session() as db:
        assert app.claim(db, "earlier")
        add(db, "e")
        with pytest.raises(app.caller.AtomicityError, match="COMMIT"), app.deduplicate(db):
            write(db)
            with pytest.raises(app.caller.AtomicityError, match="COMMIT"):
                send_commit(db)
        assert_needs_rollback(app, db)


@on(*REAL_DRIVERS)
def test_commit_of_the_connection_is_stopped(app):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError, match="was called before the message's"), app.deduplicate(db):
            write(db)
            db.connection().commit()
        assert_needs_rollback(app, db)


@on(*(driver for driver in MYSQL_DRIVERS if driver in SAFE_TO_REFUSE))
def test_implicit_commit_is_stopped(app):
    with app.session() as db, pytest.raises(app.caller.AtomicityError, match="DROP"), app.deduplicate(db):
        db.execute(sa.text("DROP TABLE IF EXISTS absent"))
    assert committed(app) == NOTHING


@on(*drivers_of("sqlite", "postgresql"))
def test_commit_on_the_driver_fails_the_block(app):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError, match="service_session"), app.deduplicate(db):
            write(db)
            commit_on_dbapi(db)
        with suppress(sa.exc.PendingRollbackError):
            db.commit()
    assert committed(app) == NOTHING


# A commit that the database cannot stop ends the block's savepoint.


@without_a_refusal
@pytest.mark.parametrize("follows_a_claim", [False, True])
def test_escaped_commit_fails_no_block_whose_work_succeeds(app, follows_a_claim):
    with app.session() as db:
        assert not follows_a_claim or app.claim(db, "earlier")
        with app.deduplicate(db):
            write(db, "a")
            commit_on_dbapi(db)
            write(db, "b")
        db.commit()
    assert committed(app) == ("ab", {"1", "earlier"} if follows_a_claim else {"1"})


@without_a_refusal
@pytest.mark.parametrize("continues", [False, True])
def test_escaped_marker_is_deleted_if_its_block_fails(app, continues):
    """The writes after the commit are rolled back, so a marker would hide their loss."""
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError, match="has been deleted"), app.deduplicate(db):
            write(db, "a")
            commit_on_dbapi(db)
            if continues:
                write(db, "b")
            fail()
        if continues:  # Otherwise the session is only closed.
            db.rollback()
    assert committed(app) == ("a", set())


@without_a_refusal
def test_rollback_after_the_block_does_not_repeat_work_that_has_committed(app):
    with app.session() as db:
        with app.deduplicate(db):
            write(db)
            commit_on_dbapi(db)
        db.rollback()
    assert committed(app) == ("a", {"1"})


@without_a_refusal
def test_rollback_after_the_block_does_not_lose_the_work_that_followed_the_commit(app):
    with app.session() as db:
        with app.deduplicate(db):
            write(db, "a")
            commit_on_dbapi(db)
            write(db, "b")
        db.rollback()
    assert committed(app) == ("a", set())


@without_a_refusal
def test_commit_that_escapes_after_a_block_keeps_its_marker(app):
    with pytest.raises(TimeoutError), app.begin() as db:
        with app.deduplicate(db):
            write(db)
        commit_on_dbapi(db)
        fail()
    assert committed(app) == ("a", {"1"})


# Rollbacks.


def raises_after(app, roll_back):
    """Expect the error of the next use. SQLAlchemy itself refuses one after the session's rollback."""
    if roll_back is Session.rollback:
        return pytest.raises(sa.exc.InvalidRequestError, match="closed transaction")
    return pytest.raises(app.caller.AtomicityError, match="ended")


def keep_writing(app, db):
    for attempt in "12":
        with suppress(app.caller.AtomicityError), db.begin_nested():
            write(db, attempt)
    write(db)


@on(*REAL_DRIVERS)
def test_nothing_is_committed_after_a_rollback(app):
    with app.session() as db:
        for roll_back in (*ROLLBACKS.values(), Session.rollback):
            for proceed in (lambda db: keep_writing(app, db), write):
                with raises_after(app, roll_back), app.deduplicate(db):
                    roll_back(db)
                    proceed(db)
                assert_commits_nothing(app, db)


@on(*REAL_DRIVERS)
@each_rollback
def test_pending_object_cannot_commit_after_a_rollback(app, roll_back):
    with app.session() as db:
        with raises_after(app, roll_back), app.deduplicate(db):
            roll_back(db)
            add(db, "b")
        assert_needs_rollback(app, db)


@on(*SAFE_TO_REFUSE)
def test_commit_after_a_rollback_is_stopped(app):
    with app.session() as db:
        for commit in (Session.commit, lambda db: db.connection().commit(), send_commit):
            with raises_after(app, Session.rollback), app.deduplicate(db):
                db.rollback()
                with raises_after(app, Session.rollback):
                    write(db)
                commit(db)
            db.rollback()
            assert committed(app) == NOTHING


@on(*SQLITE)
def test_caught_conflict_that_rolls_back_fails_the_transaction(app):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError, match="error was caught"), app.deduplicate(db):
            roll_back_by_conflict(db)
            keep_writing(app, db)
        assert_commits_nothing(app, db)


@on(*REAL_DRIVERS)
@pytest.mark.parametrize("reraises", [False, True])
def test_earlier_block_is_not_lost_silently_by_a_rollback_in_the_next(app, reraises):
    """A caller that catches each block's error would acknowledge the first message after an empty commit."""
    with app.session() as db:
        assert deliver(app, db)
        with pytest.raises(TimeoutError if reraises else app.caller.AtomicityError), app.deduplicate(db, "2"):
            db.rollback()
            if reraises:
                fail()
        assert_needs_rollback(app, db)


@on(*REAL_DRIVERS)
def test_callers_savepoint_does_not_hide_a_lost_transaction(app):
    with app.session() as db:
        write(db, "e")
        with pytest.raises(app.caller.AtomicityError, match="ended"), db.begin_nested(), app.deduplicate(db):
            roll_back_by_method(db)
        assert_needs_rollback(app, db)


@on(*SQLITE)
def test_block_around_a_claim_still_detects_a_replaced_transaction(app):
    with app.session() as db, pytest.raises(app.caller.AtomicityError), app.deduplicate(db):
        assert app.claim(db, "2")
        connection = db.connection().connection
        connection.rollback()
        connection.cursor().execute("BEGIN")


@on(*REAL_DRIVERS)
@each_rollback
def test_only_the_block_that_lost_the_transaction_is_to_blame(app, roll_back):
    def lose_transaction():
        with pytest.raises(app.caller.AtomicityError) as culprit, app.deduplicate(db):
            roll_back(db)
        assert app.caller.classify(culprit.value).name == "OTHER"

    with app.session() as db:
        lose_transaction()
        for follow in (lambda: deliver(app, db), db.commit):
            with pytest.raises(sa.exc.PendingRollbackError) as innocent:
                follow()
            assert app.caller.classify(innocent.value).name == "TRANSIENT"
        db.rollback()
        with pytest.raises((sa.exc.SQLAlchemyError, app.caller.AtomicityError)) as outer, app.deduplicate(db, "2"):
            lose_transaction()
            write(db)
        assert app.caller.classify(outer.value).name == "OTHER"


@on(*drivers_of("sqlite", "postgresql"))
def test_block_that_invalidates_the_connection_is_to_blame(app):
    with app.session() as db:
        with pytest.raises(app.caller.AtomicityError, match="ended") as raised, app.deduplicate(db):
            db.connection().invalidate()
        assert app.caller.classify(raised.value).name == "OTHER"
        assert_needs_rollback(app, db)
