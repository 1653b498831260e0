"""A database with one engine for each actor. The server reports which actors wait for each other."""

import asyncio
import sqlite3
from collections import defaultdict
from contextlib import suppress
from functools import partial

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.util import greenlet_spawn

from tests.product.interleavings.explorer.access import PRIVATE, classify_statement
from tests.product.interleavings.explorer.actors import COMMIT, Action, Crash

# The package checks for MySQL's storage engine once. A pause there would shift a schedule's steps.
_SENT_ONCE = "SHOW CREATE TABLE"
# Each row has a waiting connection, and one that it waits for.
_LOCK_WAITS = {
    "postgresql": """
        SELECT pid, unnest(pg_blocking_pids(pid)) FROM pg_stat_activity
        WHERE datname = current_database() AND wait_event_type = 'Lock'""",
    # The lock on a new row is listed under the thread that first waited for it. Its table lock names the holder.
    "mysql": """
        SELECT waiter.processlist_id, holder.processlist_id FROM (
            SELECT requesting_thread_id AS waiter_id, thread_id AS holder_id FROM performance_schema.data_lock_waits
            JOIN performance_schema.data_locks ON engine_transaction_id = blocking_engine_transaction_id
            WHERE lock_type = 'TABLE'
            UNION ALL
            SELECT wanted.owner_thread_id, held.owner_thread_id FROM performance_schema.metadata_locks AS wanted
            JOIN performance_schema.metadata_locks AS held USING (object_type, object_schema, object_name)
            WHERE wanted.lock_status = 'PENDING' AND held.lock_status = 'GRANTED' AND object_schema = DATABASE()
        ) AS waits
        JOIN performance_schema.threads AS waiter ON waiter.thread_id = waiter_id
        JOIN performance_schema.threads AS holder ON holder.thread_id = holder_id
        WHERE waiter_id <> holder_id""",
}


class Database:
    """`engine` never pauses, and is for preparing and checking a schedule. SQLite's `level` is a journal mode.

    With `async_driver`, which must be one for PostgreSQL, the actors get async engines.
    """

    def __init__(self, url, level, async_driver=None, actors=3):
        self.engine = sa.create_engine(url)
        self.name = self.engine.name
        seat_url = url.set(drivername=f"postgresql+{async_driver}") if async_driver else url
        seat_class = AsyncSeat if async_driver else Seat
        self.seats = [seat_class(seat_url, level) for _ in range(actors)]
        self._observer = sa.create_engine(url, isolation_level="AUTOCOMMIT").connect()
        if self.name == "sqlite":
            self._observer.exec_driver_sql(f"PRAGMA journal_mode = {level}")
            sa.event.listen(self.engine, "connect", _skip_fsync)

    def read_lock_waits(self):
        """Return the actors that each blocked actor waits for. None stands for a connection that is closing."""
        actors = {number: seat.actor for seat in self.seats for number in tuple(seat.connection_ids)}
        waits = defaultdict(set)
        if self.name in _LOCK_WAITS:
            for waiter, holder in self._observer.exec_driver_sql(_LOCK_WAITS[self.name]):
                if waiter in actors:  # other tests use the same server
                    waits[actors[waiter]].add(actors.get(holder))
        return waits

    def close(self):
        self._observer.close()
        self._observer.engine.dispose()
        self.engine.dispose()
        for seat in self.seats:
            seat.close()


class Seat:
    """An engine that pauses the actor who has it. Its connections are reused by later schedules."""

    def __init__(self, url, level):
        self.actor = None
        self.connection_ids = set()
        self._level = level
        is_sqlite = url.get_backend_name() == "sqlite"
        options = {"connect_args": {"timeout": 0}} if is_sqlite else {"isolation_level": level}
        self.engine = self._create_engine(url, **options)
        sa.event.listen(self.engine, "connect", self._on_connect)
        sa.event.listen(self.engine, "close", self._on_close)
        self._call(lambda: self.engine.connect().close())  # the dialect's first queries are not part of any schedule
        dialect = self.engine.dialect
        for name in ("do_execute", "do_executemany", "do_execute_no_params"):
            setattr(dialect, name, partial(self.execute, getattr(dialect, name)))
        dialect.do_commit = partial(self._commit, dialect.do_commit)
        dialect.do_rollback = partial(self._roll_back, dialect.do_rollback)

    def close(self):
        self._call(self.engine.dispose)

    def _create_engine(self, url, **options):
        return sa.create_engine(url, **options)

    def _call(self, function):
        function()

    def _on_connect(self, connection, record):
        if self.engine.name == "sqlite":
            _skip_fsync(connection, record)
            return
        if self.engine.name == "postgresql":
            cursor = connection.cursor()
            cursor.execute("SELECT pg_backend_pid(), set_config('deadlock_timeout', '10ms', false)")
            record.info["id"] = cursor.fetchone()[0]
            connection.commit()
        else:
            record.info["id"] = connection.thread_id()
        self.connection_ids.add(record.info["id"])

    def _on_close(self, connection, record):
        self.connection_ids.discard(record.info.get("id"))

    def execute(self, execute, cursor, statement, *arguments, **options):
        """Pause the actor until it may send the statement, and then call `execute`."""
        label = " ".join(statement.split())
        request = partial(execute, cursor, statement, *arguments, **options)
        if label.startswith(_SENT_ONCE):
            request()
        else:
            self.actor.send(label, classify_statement(label, self._level), request)

    def _roll_back(self, roll_back, connection):
        roll_back(connection)
        self.actor.end_transaction(is_commit=False)

    def _commit(self, commit, connection):
        action = self.actor.send(COMMIT, PRIVATE, partial(commit, connection))
        self.actor.end_transaction(is_commit=True)
        if action is not Action.LOSE_REPLY:
            return
        if self.engine.name == "sqlite":  # it has no connection to lose, but its process can end here
            self.actor.has_crashed = True
            raise Crash
        error = self.engine.dialect.loaded_dbapi.OperationalError
        if self.engine.name == "mysql":
            raise error(2013, "Lost connection to MySQL server during query")
        connection.dbapi_connection.close()
        raise error("server closed the connection unexpectedly")


class AsyncSeat(Seat):
    """Has an event loop, which runs in the thread of the seat's actor. A pause blocks both."""

    def __init__(self, url, level):
        self.loop = asyncio.new_event_loop()
        super().__init__(url, level)

    def close(self):
        super().close()
        self.loop.run_until_complete(self.loop.shutdown_asyncgens())
        self.loop.close()

    def _create_engine(self, url, **options):
        self.async_engine = create_async_engine(url, **options)
        return self.async_engine.sync_engine

    def _call(self, function):
        self.loop.run_until_complete(greenlet_spawn(function))


def _skip_fsync(connection, _record):
    # Only actors crash here, so commits need not wait for the disk. The pragma fails while an actor holds the lock.
    with suppress(sqlite3.OperationalError):
        connection.execute("PRAGMA synchronous = OFF")
