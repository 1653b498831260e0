"""Detect that a session waits for a table lock, and commit a write during that wait."""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

from sqlalchemy import create_engine
from sqlalchemy.pool import NullPool

from tests.databases.migrations.databases import Database

# Returns a row while a session of this database waits for a table lock.
WAITING = {
    "postgresql": "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'",
    "mariadb": "SELECT 1 FROM information_schema.processlist"
    " WHERE db = DATABASE() AND state = 'Waiting for table metadata lock'",
    # MySQL's processlist fails with error 3854 while any session runs a statement that contains binary data.
    "mysql": "SELECT 1 FROM performance_schema.threads"
    " WHERE processlist_db = DATABASE() AND processlist_state = 'Waiting for table metadata lock'",
}


def is_blocked(where: Database, work: Future[str] | Future[bool]) -> bool:
    """Wait until the work has finished or waits for a table lock, and return whether it waits."""
    deadline = time.monotonic() + 60
    while not work.done():
        if where.engine in WAITING and where.rows(WAITING[where.engine]):
            return True
        assert time.monotonic() < deadline
        time.sleep(0.01)
    return False


def commit_during_lock_wait(where: Database, statement: str, run_revision: Callable[[], str]) -> str:
    """Write in a transaction that commits once the revision waits for its lock. Return the revision's error."""
    with ThreadPoolExecutor(1) as pool, create_engine(where.owner, poolclass=NullPool).connect() as writer:
        writer.exec_driver_sql(statement)
        revision = pool.submit(run_revision)
        assert is_blocked(where, revision), revision.result()
        writer.commit()
        return revision.result()
