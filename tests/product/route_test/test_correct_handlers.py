"""Correct code passes, and the test itself neither logs nor warns."""

import random
import sys
import threading
import time

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import scoped_session, sessionmaker

from tests.product.route_test import handlers
from tests.product.route_test.conftest import on, on_every_driver, on_every_driver_and_server
from tests.product.route_test.harness import new_id

pytestmark = pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")


@pytest.fixture(autouse=True)
def nothing_is_logged(caplog, doubts):
    yield
    assert doubts == []
    assert [record.getMessage() for record in caplog.get_records("call")] == []


@pytest.mark.parametrize("handler", handlers.CORRECT)
def test_a_correct_handler_passes(shop, handler):
    assert shop.check(handler) >= 17


@on_every_driver_and_server
def test_each_driver_raises_the_servers_error(shop):
    errors = []

    def handle(session, message):
        try:
            handlers.claim_first(session, message)
        except Exception as error:
            errors.append(error)
            raise

    # Two writes and a commit: twice, and three races, errors, crashes and kills, two exceptions and two late crashes.
    assert shop.check(handle) == 17
    errors.clear()
    # On a busy machine, a kill can also fail the redelivery, so its number of errors varies.
    assert shop.check(handle, skip=["race", "outside effects"]) == 11
    injected = [error for error in errors if isinstance(error, sa.exc.DBAPIError) and "injected" in str(error.orig)]
    assert len(injected) == 8
    assert sum(error.connection_invalidated for error in injected) == 2


@on_every_driver
def test_each_driver_passes_with_several_rows_in_a_statement(shop):
    assert shop.check(handlers.several_rows, skip=["race"]) == 14


@on("sqlite3", "psycopg")
def test_a_scoped_session_that_is_rolled_back_passes(shop):
    scoped = []

    def route(sessions, message):
        scoped.append(scoped[0] if scoped else scoped_session(sessions))
        try:
            handlers.claim_first(scoped[0], message)
        except Exception:
            scoped[0].rollback()
            raise
        return True

    assert shop.check_route(route) == 17


@on("psycopg", "asyncpg")
def test_a_crash_releases_a_sessions_advisory_lock(shop):
    def handle(session, message):
        lock = sa.func.hashtext(message)
        connection = session.connection()
        connection.execute(sa.select(sa.func.pg_advisory_lock(lock)))
        if not connection.scalar(sa.select(sa.func.count()).where(handlers.credits.c.message == message)):
            handlers.credit(connection, message)
        connection.commit()
        connection.execute(sa.select(sa.func.pg_advisory_unlock(lock)))

    assert shop.check(handle, skip=["error", "exception"], timeout=10) == 17


@on("psycopg")
def test_a_crash_and_the_end_of_a_schedule_close_a_second_connection(shop):
    """Each thread keeps a session that holds the message's lock until that thread's next delivery."""
    locker = scoped_session(sessionmaker(shop.observer))
    kept = []

    def handle(session, message):
        kept.append(locker())
        locker.rollback()
        locker.execute(sa.select(sa.func.pg_advisory_xact_lock(sa.func.hashtext(message))))
        handlers.claim_first(session, message)

    assert shop.check(handle, skip=["race"], timeout=10) == 13
    with shop.observer.connect() as connection:
        own_locks = "locktype = 'advisory' AND database = (SELECT oid FROM pg_database WHERE datname = :name)"
        query = sa.text(f"SELECT count(*) FROM pg_locks WHERE {own_locks}")
        assert connection.scalar(query, {"name": shop.url.database}) == 0


@on("sqlite3")
def test_a_statement_for_each_new_connection_does_not_move_a_late_crash(shop):
    def handle(session, message):
        if not session.connection().info.get("is_set_up"):
            session.connection().info["is_set_up"] = True
            session.execute(sa.select(1))
        handlers.claim_first(session, message)

    assert shop.check(handle, skip=["race"]) == 11


@on("sqlite3")
def test_a_crash_releases_sqlites_lock_although_a_cursor_is_open(shop):
    cursors = []

    def handle(session, message):
        if handlers.claim(session, message):
            cursors.append(session.connection().connection.cursor().execute("SELECT 1 UNION SELECT 2"))
            handlers.credit(session, message)
        session.commit()

    assert shop.check(handle, skip=["race"]) == 11


@on("sqlite3")
def test_a_second_copy_may_open_connections_while_it_is_watched(shop):
    messages, connections = set(), []

    def handle(session, message):
        if message in messages:
            for _ in range(300):
                with shop.observer.connect() as connection:
                    connection.execute(sa.select(1))
                connections.append(connection)  # The test forgets a connection that nothing refers to.
        messages.add(message)
        handlers.claim_first(session, message)

    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        assert shop.check(handle, skip=["twice", "error", "exception", "crash", "late crash"]) == 3
    finally:
        sys.setswitchinterval(interval)


@on("sqlite3")
def test_no_thread_remains(shop):
    before = set(threading.enumerate())
    shop.check(handlers.claim_first)
    for thread in set(threading.enumerate()) - before:
        thread.join(10)
        assert not thread.is_alive()


@on("sqlite3", "psycopg")
@pytest.mark.parametrize("seed", range(2))
def test_every_message_is_applied_once_whatever_the_timing(shop, monkeypatch, seed):
    """Delays around the test's own limits end each pause at a random point. A killed copy must never commit."""
    monkeypatch.setattr("inboxgen.testing._BLOCKED_SECONDS", 0.005)
    delays, messages = random.Random(seed), set()

    def delay(*_):
        time.sleep(delays.choice([0, 0, 0.005, 0.02]))

    def handle(session, message):
        messages.add(message)
        for name in ("before_cursor_execute", "after_cursor_execute", "commit"):
            sa.event.listen(session.connection(), name, delay)
        handlers.claim_first(session, message)

    assert shop.check(handle, related=lambda _: new_id()) == 21
    assert {shop.count_credits(message) for message in messages} == {1}
