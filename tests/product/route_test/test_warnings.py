"""A pass that means little gets a warning, which never fails the test."""

import sqlite3
import threading
import time
import warnings
from contextlib import closing, suppress

import pytest
import sqlalchemy as sa

from tests.product.route_test import handlers
from tests.product.route_test.conftest import on


def releases_a_key_in_except():
    """Return a handler that is right if its keys die with the process, and wrong if they are in Redis."""
    keys = set()

    def handle(session, message):
        session.execute(sa.select(1))
        if message in keys:
            return
        keys.add(message)
        try:
            handlers.claim_first(session, message)
        except Exception:
            keys.remove(message)
            raise

    return handle


@on("sqlite3", "asyncpg", "pymysql")
def test_a_loss_under_a_kill_warns_even_if_warnings_are_errors(shop):
    with warnings.catch_warnings(record=True, action="error", category=UserWarning) as shown:
        assert shop.check(releases_a_key_in_except()) == 21
    (text,) = [str(warning.message) for warning in shown if warning.category is UserWarning]
    assert "cannot tell a Redis key" in text
    assert "LOST [kill] when the process is killed before step 2: INSERT INTO orders" in text
    assert text.endswith("also at steps 3, 4")


@on("sqlite3")
@pytest.mark.parametrize(("fault", "schedules"), [("kill", 17), ("race", 13), ("crash", 13)])
def test_three_names_skip_the_kill(shop, doubts, fault, schedules):
    assert shop.check(releases_a_key_in_except(), skip=[fault]) == schedules
    assert doubts == []


@on("sqlite3")
@pytest.mark.parametrize("commits_first", [False, True])
def test_a_lock_in_memory_after_a_query(shop, doubts, monkeypatch, commits_first):
    monkeypatch.setattr("inboxgen.testing._SILENT_SECONDS", 0.1)
    lock = threading.Lock()

    def handle(session, message):
        session.execute(sa.select(1))
        if commits_first:
            session.commit()
        with lock:
            handlers.check_then_act(session, message)

    shop.check(handle)
    (doubt,) = doubts
    assert "threading.Lock, does not protect two processes" in doubt


@on("sqlite3")
def test_the_answer_of_a_copy_that_waits_for_the_killed_one_is_not_judged(shop, doubts, monkeypatch):
    """A real kill also ends the copy that waits in the same process, so its acknowledgment is never sent."""
    monkeypatch.setattr("inboxgen.testing._SILENT_SECONDS", 0.1)
    running = {}

    def handle(session, message):
        session.execute(sa.select(1))
        has_ended = threading.Event()
        if (first_has_ended := running.setdefault(message, has_ended)) is not has_ended:
            first_has_ended.wait()
            return
        try:
            handlers.claim_first(session, message)
        finally:
            del running[message]
            has_ended.set()

    assert shop.check(handle) == 21  # This number includes the kills.
    (doubt,) = doubts
    assert "threading.Lock, does not protect two processes" in doubt


@on("sqlite3")
def test_a_kill_leaves_the_connection_of_a_running_redelivery_open(shop, doubts, monkeypatch):
    """A driver can crash the process if one thread closes a connection that another is using."""
    monkeypatch.setattr("inboxgen.testing._SILENT_SECONDS", 0.05)
    lock = threading.Lock()
    was_closed = []

    def handle(session, message):
        session.execute(sa.select(1))
        connection, has_to_wait = session.connection(), lock.locked()
        with lock:
            if has_to_wait:
                time.sleep(0.2)  # Outlast the test's wait for the redelivery.
                was_closed.append(connection.invalidated)
            handlers.claim_first(session, message)

    assert shop.check(handle) == 21
    assert set(was_closed) == {False}
    (doubt,) = doubts
    assert "threading.Lock, does not protect two processes" in doubt


@on("psycopg")
def test_a_copy_that_waits_in_its_commit_gets_no_warning(shop, doubts):
    with shop.observer.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE deferred_markers (id text UNIQUE DEFERRABLE INITIALLY DEFERRED)")

    def handle(session, message):
        if not session.scalar(sa.text("SELECT 1 FROM deferred_markers WHERE id = :id"), {"id": message}):
            handlers.credit(session, message)
            session.execute(sa.text("INSERT INTO deferred_markers VALUES (:id)"), {"id": message})
            session.commit()

    assert shop.check(handle) == 21
    assert doubts == []


def credits_through_the_driver(shop, is_before_commit):
    """Return a handler whose only write through SQLAlchemy is an audit row."""

    def credit(message):
        with closing(sqlite3.connect(shop.url.database, isolation_level=None)) as raw:
            if raw.execute("INSERT OR IGNORE INTO orders (number) VALUES (?)", [message]).rowcount:
                raw.execute("INSERT INTO credits (message) VALUES (?)", [message])

    def handle(session, message):
        if is_before_commit:
            credit(message)
        handlers.mark(session, handlers.new_id())
        session.commit()
        credit(message)

    return handle


@on("sqlite3")
@pytest.mark.parametrize("is_before_commit", [False, True])
def test_effects_of_a_raw_driver_next_to_an_audit_row(shop, doubts, is_before_commit):
    shop.check(credits_through_the_driver(shop, is_before_commit), skip=["race"])
    (doubt,) = doubts
    assert doubt.startswith("effects() changed from 0 to 1 without a commit of SQLAlchemy.")
    assert "skip=['outside effects']" in doubt


@on("sqlite3")
@pytest.mark.parametrize("name", ["outside effects", "crash", "late crash"])
def test_three_names_skip_the_check_for_outside_effects(shop, doubts, name):
    shop.check(credits_through_the_driver(shop, is_before_commit=True), skip=["race", name])
    assert doubts == []


@on("sqlite3")
def test_an_error_in_a_check_that_only_warns_becomes_a_warning(shop, doubts):
    """`effects` expects every delivered message to be finished, which holds in all schedules that can fail."""
    delivered = set()

    def handle(session, message):
        delivered.add(message)
        handlers.claim_first(session, message)

    def effects(message):
        return 1 / shop.count_credits(message) if message in delivered else 0

    assert shop.check(handle, effects=effects, skip=["race"]) == 11
    (doubt,) = doubts
    assert doubt.startswith("The check for outside effects, which can only warn, did not finish: ZeroDivisionError")
    assert all(map(shop.count_credits, delivered))


@on("sqlite3")
def test_the_guides_two_calls_for_mail_get_no_warning(shop, doubts):
    mails = []

    def handle(session, message):
        if handlers.claim(session, message):
            handlers.no_marker(session, message)
            mails.append(message)

    def credits_and_mails(message):
        return shop.count_credits(message), mails.count(message)

    assert shop.check(handle) == 17
    assert shop.check(handle, effects=credits_and_mails, skip=["late crash"]) == 15
    assert doubts == []


@on("sqlite3")
def test_a_worker_that_repeats_until_it_sees_its_commit_passes(shop, doubts):
    def handle(session, message):
        while not handlers.is_marked(session, message):
            handlers.claim_first(session, message)

    assert shop.check(handle, skip=["race"]) == 15
    assert doubts == []


@on("sqlite3")
def test_a_delivery_that_polls_for_its_commit_despite_errors_is_not_left_running(shop, doubts, monkeypatch):
    monkeypatch.setattr("inboxgen.testing._SILENT_SECONDS", 0.1)

    def handle(session, message):
        handlers.claim_first(session, message)
        while True:
            with suppress(sa.exc.DBAPIError):
                if shop.count_credits(message):
                    return
            time.sleep(0.01)

    assert shop.check(handle, skip=["race", "crash", "late crash"]) == 7
    assert doubts == []
