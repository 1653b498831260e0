"""A revision waits only briefly for a lock, so that writers do not queue behind it for long."""

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from sqlalchemy import URL, create_engine, text
from sqlalchemy.pool import NullPool

from tests.generator.changes.case_steps import begin_case, copy_applied_case
from tests.generator.changes.cases import CASES
from tests.generator.changes.upgrading import up
from tests.support.repositories import Repository, execute, fill

CHANGE = "add_key_column"
MARKER = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('late', 'credit', '2020-01-01')"
IN_TIME = 0.3  # seconds


def prepared(url: URL, root: Path) -> Repository:
    repository = Repository(root)
    begin_case(repository, CASES[CHANGE])
    up(repository, url, "upgrade head")
    fill(url, repository.inbox(), 20)
    copy_applied_case(repository, CASES[CHANGE])
    return repository


# Each case waits for the timeout. MySQL and MariaDB set it in the same way.
@pytest.mark.parametrize(
    ("url", "command"),
    [
        ("postgresql", "upgrade head"),
        ("postgresql", "downgrade base"),
        ("mysql", "upgrade head"),
        ("mariadb", "downgrade base"),
    ],
    indirect=["url"],
)
def test_a_revision_times_out_behind_a_reader(tmp_path: Path, url: URL, command: str) -> None:
    repository = prepared(url, tmp_path)
    with ThreadPoolExecutor() as threads, create_engine(url, poolclass=NullPool).connect() as reader:
        reader.execute(text("SELECT * FROM inbox")).all()
        revision = threads.submit(repository.alembic, url, command)
        longest = 0.0
        while not revision.done():
            before = time.monotonic()
            execute(url, MARKER, "DELETE FROM inbox WHERE message_id = 'late'")
            longest = max(longest, time.monotonic() - before)
            time.sleep(0.05)
    assert "timeout" in revision.result().database_error
    assert longest > IN_TIME
    up(repository, url, command)


def test_sqlite_reports_a_competing_writer(tmp_path: Path, sqlite_url: URL) -> None:
    repository = prepared(sqlite_url, tmp_path)
    with create_engine(sqlite_url, poolclass=NullPool).connect() as writer:
        writer.exec_driver_sql("BEGIN IMMEDIATE")
        assert "database is locked" in repository.alembic(sqlite_url, "upgrade head").database_error
    up(repository, sqlite_url, "upgrade head", "check")
