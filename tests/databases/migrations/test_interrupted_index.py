"""Recovery on PostgreSQL when CREATE INDEX CONCURRENTLY is interrupted or finds duplicates."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from sqlalchemy import Connection, create_engine, text
from sqlalchemy.pool import NullPool

from tests.conftest import missing
from tests.databases.migrations.cases import CASES, OWN_COLUMNS
from tests.databases.migrations.databases import Database, database
from tests.databases.migrations.repositories import Repository, repository
from tests.databases.migrations.upgrade import create_with_markers, run_alembic
from tests.support.forks import TIMEOUT_SECONDS, start_alembic
from tests.support.servers import NoServer

BUILDING = (
    "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query LIKE '%INDEX CONCURRENTLY%'"
    " AND wait_event = 'virtualxid'"  # the index is in the catalog by the time that it waits for writers
)
WAITING_TO_DROP = (
    "SELECT pid FROM pg_locks JOIN pg_database ON pg_database.oid = database"
    " WHERE datname = current_database() AND mode = 'AccessExclusiveLock' AND NOT granted"
)
STATES = (
    "SELECT indisvalid FROM pg_index WHERE indrelid = to_regclass('inbox') AND NOT indisprimary ORDER BY indexrelid"
)
ROWS = 100


@pytest.fixture
def where(tmp_path: Path) -> Iterator[Database]:
    try:
        with database("postgresql", tmp_path) as found:
            yield found
    except NoServer as error:
        missing(str(error))


def prepared(name: str, where: Database) -> Repository:
    releases = repository(name)
    create_with_markers(CASES[name], releases.old, where, ROWS)
    return releases


@contextmanager
def writer(where: Database, statement: str) -> Iterator[Connection]:
    """Hold a transaction open after writing a marker, so that the index build waits."""
    with create_engine(where.owner, poolclass=NullPool).connect() as connection:
        connection.execute(text(statement))
        yield connection
        connection.rollback()


def marker(name: str, **values: str) -> str:
    """Return SQL that copies the first marker, overriding columns with the SQL expressions in `values`."""
    key = [column for column in CASES[name].values if f"{column}:" in CASES[name].before]
    given = {column: values.get(column, column) for column in (*key, *OWN_COLUMNS)}
    return f"INSERT INTO inbox ({', '.join(given)}) SELECT {', '.join(given.values())} FROM inbox WHERE id = 1"


def until(where: Database, query: str, wanted: int) -> list[int]:
    """Poll until the query returns the expected number of rows, and return their first column."""
    end = time.monotonic() + TIMEOUT_SECONDS
    while len(found := where.rows(query)) != wanted:
        assert time.monotonic() < end, (query, found)
        time.sleep(0.02)
    return [row[0] for row in found]


@pytest.mark.parametrize("name", ["remove_key_column", "alternate_key_to_index"])
@pytest.mark.parametrize("whose", ["server", "client"])
def test_interrupted_index_build_can_be_rerun(name: str, whose: str, where: Database) -> None:
    releases = prepared(name, where)
    upgrade = start_alembic(releases.new.folder, where.url, f"upgrade {releases.new.head}")
    with writer(where, marker(name, message_id="message_id || '-late'")):
        (pid,) = until(where, BUILDING, 1)
        if whose == "server":
            where.run(f"SELECT pg_terminate_backend({pid})")
            until(where, BUILDING, 0)
        upgrade.end()
        # The old key is still enforced, and the new index is invalid.
        assert where.rows(STATES) == [(True,), (False,)]
        with pytest.raises(Exception, match="duplicate key"):
            where.run(marker(name))
    run_alembic(releases.new, where, f"upgrade {releases.new.head}", "check")
    assert all(valid for (valid,) in where.rows(STATES))
    run_alembic(releases.last, where, "-x settle_inbox=inbox upgrade head", "check")
    assert where.rows(STATES) == [(True,)]


def test_rerun_while_the_server_is_still_building_the_index(where: Database) -> None:
    """The server keeps building after its client is gone. The two sessions deadlock, and one is aborted."""
    releases = prepared("remove_key_column", where)
    upgrade = start_alembic(releases.new.folder, where.url, f"upgrade {releases.new.head}")
    with writer(where, marker("remove_key_column", message_id="gen_random_uuid()")):
        until(where, BUILDING, 1)
        upgrade.end()
        again = start_alembic(releases.new.folder, where.url, f"upgrade {releases.new.head}")
        until(where, WAITING_TO_DROP, 1)
    status, output = again.receive()
    again.end()
    assert status == 0 or "deadlock detected" in output  # under load, the rerun may be the victim
    until(where, BUILDING, 0)
    run_alembic(releases.new, where, f"upgrade {releases.new.head}", "check")
    assert where.rows(STATES) == [(True,), (True,)]


def test_duplicate_committed_during_the_build_fails_the_revision(where: Database) -> None:
    releases = prepared("remove_key_column", where)
    upgrade = start_alembic(releases.new.folder, where.url, f"upgrade {releases.new.head}")
    # This marker is a duplicate under the new key, but not under the old one, which still applies.
    with writer(where, marker("remove_key_column", tenant="gen_random_uuid()")) as held:
        until(where, BUILDING, 1)
        held.commit()
    status, output = upgrade.receive()
    upgrade.end()
    assert (status, "could not create unique index" in output) == (1, True)
    assert where.rows(STATES) == [(True,), (False,)]
    where.run("DELETE FROM inbox WHERE id = (SELECT MAX(id) FROM inbox)")
    run_alembic(releases.new, where, f"upgrade {releases.new.head}", "check")
    assert where.rows(STATES) == [(True,), (True,)]


def test_dropping_an_invalid_index_times_out_behind_a_reader(where: Database) -> None:
    """The DROP needs a lock timeout, because writers would queue behind it."""
    releases = prepared("remove_key_column", where)
    where.run("CREATE UNIQUE INDEX CONCURRENTLY ix_inbox_message_id_consumer ON inbox (message_id, consumer)")
    where.run("UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'ix_inbox_message_id_consumer'::regclass")
    with create_engine(where.owner, poolclass=NullPool).connect() as reader:
        reader.execute(text("SELECT * FROM inbox"))
        upgrade = start_alembic(releases.new.folder, where.url, f"upgrade {releases.new.head}")
        status, output = upgrade.receive()
        upgrade.end()
        assert status and "canceling statement due to lock timeout" in output
        assert where.rows(STATES) == [(True,), (False,)]
    run_alembic(releases.new, where, f"upgrade {releases.new.head}", "check")
    assert where.rows(STATES) == [(True,), (True,)]
