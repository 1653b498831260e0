"""While another task of its event loop has an open claim, a sync claim waits only briefly for a lock."""

import asyncio
import time
from contextlib import ExitStack, contextmanager

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.claims.hold.application import sql, write
from tests.runtime.claims.hold.drivers import ALL_DRIVERS, on
from tests.runtime.claims.hold.packages import package

SERVERS = ("psycopg", "psycopg2", "pg8000", "pymysql", "mysqlclient-on-mysql")
# For each database: how to read and set the timeout, and its value for one second.
MYSQL = ("SELECT @@innodb_lock_wait_timeout", "SET innodb_lock_wait_timeout = {}", 1)
SETTINGS = {
    "postgresql": ("SELECT setting FROM pg_settings WHERE name = 'lock_timeout'", "SET lock_timeout = {}", 1000),
    "mysql": MYSQL,
    "mariadb": MYSQL,
    "mssql": ("SELECT @@LOCK_TIMEOUT", "SET LOCK_TIMEOUT {}", 1000),
    "sqlite": ("PRAGMA busy_timeout", "PRAGMA busy_timeout = {}", 1000),
}


class Server:
    """A process with one event loop. Each call of `in_task` runs in another task."""

    def __init__(self, app, stack, monkeypatch, folder):
        self.app = app
        self.stack = stack
        self.query, self.command, self.second = SETTINGS[ALL_DRIVERS[app.driver][0]]
        self.runner = stack.enter_context(asyncio.Runner(loop_factory=asyncio.new_event_loop))
        monkeypatch.setattr(f"{app.caller.__name__}._core.claims.event_loop._MAX_WAIT_SECONDS", 1)
        # The open claim may be in any database.
        self.other_engine = sa.create_engine(f"sqlite:///{folder}/other.db", poolclass=sa.NullPool)
        app.caller.Marker.metadata.create_all(self.other_engine)
        app.connect(pool_size=2)

    def in_task(self, function):
        async def call():
            return function()

        return self.runner.run(call())

    def leave_a_claim_open(self, package=None):
        package = package or self.app.caller
        db = self.stack.enter_context(Session(self.other_engine))
        assert self.in_task(lambda: package.claim_credit(db, package.MessageKey(message_id="open")))
        return db

    @contextmanager
    def session(self, seconds):
        """Open a session on one connection, whose user has chosen a timeout."""
        with self.app.engine.connect() as connection:
            connection.exec_driver_sql(self.command.format(int(seconds * self.second)))
            connection.commit()
            with Session(connection) as db:
                yield db

    def timeout(self, db):
        return int(sql(db, self.query).scalar()) / self.second

    def statements_of_a_claim(self, db):
        statements = []
        sa.event.listen(db.bind, "after_cursor_execute", lambda *arguments: statements.append(arguments[2]))
        assert self.in_task(lambda: self.app.claim(db))
        return " ".join(statements).lower()


@pytest.fixture
def server(app, monkeypatch, tmp_path):
    with ExitStack() as stack:
        yield Server(app, stack, monkeypatch, tmp_path)


@pytest.fixture
def runtime():
    return "none"


@on(*SERVERS, "sqlite3")
def test_a_wait_for_another_process_ends_and_the_timeout_is_restored(app, rival, server):
    server.leave_a_claim_open()
    with server.session(20) as db:
        with rival.begin() as first_copy:
            assert rival.claim(first_copy)
            write(first_copy)
            start = time.monotonic()
            with pytest.raises(sa.exc.TimeoutError, match="another task of this event loop") as raised:
                server.in_task(lambda: app.claim(db))
            assert 0.9 < time.monotonic() - start < 10
        assert app.caller.classify(raised.value).name == "TRANSIENT"
        db.rollback()
        assert server.timeout(db) == 20
        assert not server.in_task(lambda: app.claim(db))
        assert server.timeout(db) == 20
    assert app.stored() == ("a", 1)


@on(*SERVERS, "sqlite3", "pymssql")
def test_a_different_message_is_processed_with_the_users_timeout(app, server):
    server.leave_a_claim_open()
    with server.session(20) as db:
        assert "timeout" in server.statements_of_a_claim(db)
        assert server.timeout(db) == 20
        write(db)
        db.commit()
        assert server.timeout(db) == 20
    assert app.stored() == ("a", 1)


@on("psycopg")
@pytest.mark.parametrize("runtime", ["copy"])
def test_a_block_that_fails_does_not_bring_back_the_short_timeout(app, server):
    def fail_in_block():
        with pytest.raises(ZeroDivisionError), app.caller.deduplicate_credit(db, app.key()):
            raise ZeroDivisionError

    server.leave_a_claim_open()
    with server.session(0) as db:
        server.in_task(fail_in_block)
        assert server.timeout(db) == 0


@on("psycopg")
def test_a_shorter_timeout_is_kept(app, rival, server):
    server.leave_a_claim_open()
    with server.session(0.05) as db, rival.begin() as first_copy:
        assert rival.claim(first_copy)
        with pytest.raises(sa.exc.OperationalError, match="lock timeout"):
            server.in_task(lambda: app.claim(db))


@on("psycopg")
def test_a_claim_that_has_ended_changes_nothing(app, server):
    other = server.leave_a_claim_open()
    transaction = other.connection().get_transaction()  # Otherwise it would be freed at once.
    other.commit()
    with server.session(0) as db:
        assert "timeout" not in server.statements_of_a_claim(db)
    assert not transaction.is_active


@on("psycopg")
def test_an_unlimited_wait_is_bounded_for_another_inboxs_claim_too(app, server):
    server.leave_a_claim_open(package("copy", "caller"))
    with server.session(0) as db:
        assert "set local lock_timeout = 1000" in server.statements_of_a_claim(db)
        assert server.timeout(db) == 0


@on("pymysql")
def test_a_connection_whose_timeout_cannot_be_restored_is_closed(app, server):
    def interrupt_the_next_cursor(connection, _cursor, statement, *_):
        if statement.startswith("INSERT"):
            connection.connection.cursor = lambda: 1 / 0

    server.leave_a_claim_open()
    with server.session(20) as db:
        sa.event.listen(db.bind, "after_cursor_execute", interrupt_the_next_cursor)
        with pytest.raises(ZeroDivisionError):
            server.in_task(lambda: app.claim(db))
        assert db.bind.invalidated
    assert app.stored() == ("", 0)
