"""The generated concurrency test must fail for each defect in the package, a handler or the database."""

import re
from pathlib import Path

import pytest
from sqlalchemy import URL, Index, MetaData, Table, create_engine

from tests.product.examples.concurrency_test_runner import migrate, on_engines, repository, run_concurrency_test
from tests.support.servers import MARIADB_DRIVER, POSTGRESQL_DRIVER
from tests.support.trees import inbox

EXAMPLE = "bytes_key"
PACKAGE = inbox(EXAMPLE).module
# The usual hand-written deduplication: check, then insert.
SELECT_FIRST = """

def select_first(self, message, handler):
    from sqlalchemy import func, insert

    with self.sessions.begin() as session:
        if session.execute(self.inbox.backend(session.connection().dialect).find, self._values).first():
            return Report("duplicate")
        session.execute(insert(self.inbox.table).values(self._values | {"received_at": func.now()}))
        handler(session, message)
    return Report("processed")


Marking.consume = select_first
"""
NO_GUARD = """

def unguarded(self, message, handler):
    with self.sessions() as session:
        session.execute(self.inbox.backend(session.connection().dialect).claim, self._values)
        handler(session, message)
        session.commit()
    return Report("processed")


Marking.consume = unguarded
"""
CONSUME = f"{PACKAGE}/_core/consume/marking_sync.py"
WAITS = "test_the_second_process_waits_for_the_first"
EACH_CONSUMER = "each_consumer_applies_the_message"
HAS_KEY = "the_database_has_the_unique_key"
WHOLE = "a_handler_cannot"
NO_MARKER = "a_duplicate_requires_a_stored_marker"
WRITTEN = "test_your_handler_is_written"
ONCE = "test_your_handler_applies_a_message_once"


def assert_seen(test: str, folder: Path, url: URL | None, *reasons: str) -> None:
    done = run_concurrency_test(inbox(EXAMPLE), folder, url, only=test)
    assert done.returncode == 1, done.stdout
    assert re.search(rf"FAILED tests/test_{PACKAGE}\.py::.*{test}", done.stdout)
    for reason in reasons:
        assert reason in done.stdout


def append(path: Path, text: str) -> None:
    path.write_text(path.read_text() + text)


@on_engines("sqlite")
def test_detects_missing_read_back(engine_url: URL, tmp_path: Path) -> None:
    migrate(repository(EXAMPLE, tmp_path), engine_url)
    append(tmp_path / CONSUME, "\nMarking.find = lambda self: Report('duplicate')\n")
    assert_seen(NO_MARKER, tmp_path, engine_url)


@on_engines(POSTGRESQL_DRIVER)
def test_detects_missing_guards(engine_url: URL, tmp_path: Path) -> None:
    migrate(repository(EXAMPLE, tmp_path), engine_url)
    append(tmp_path / CONSUME, NO_GUARD)
    assert_seen(WHOLE, tmp_path, engine_url, "2 failed", "nothing was raised")


@on_engines("sqlite")
def test_detects_a_handler_that_commits(engine_url: URL, tmp_path: Path) -> None:
    migrate(repository(EXAMPLE, tmp_path, handler="session.commit()"), engine_url)
    assert_seen(ONCE, tmp_path, engine_url, "AtomicityError")


@pytest.mark.parametrize("test", [WRITTEN, ONCE])
def test_unimplemented_handler_is_detected(test: str, sqlite_url: URL, tmp_path: Path) -> None:
    """This needs no database server."""
    migrate(repository(EXAMPLE, tmp_path, handler=None), sqlite_url)
    url = sqlite_url if test == ONCE else None
    assert_seen(test, tmp_path, url, "credit does not handle its messages yet")


@on_engines(MARIADB_DRIVER)
def test_detects_missing_unique_key(engine_url: URL, tmp_path: Path) -> None:
    migrate(repository(EXAMPLE, tmp_path), engine_url)
    replace_key(engine_url)
    assert_seen(HAS_KEY, tmp_path, engine_url)


@on_engines(POSTGRESQL_DRIVER)
def test_detects_select_then_insert_without_a_key(engine_url: URL, tmp_path: Path) -> None:
    migrate(repository(EXAMPLE, tmp_path), engine_url)
    replace_key(engine_url)
    append(tmp_path / CONSUME, SELECT_FIRST)
    assert_seen(WAITS, tmp_path, engine_url)


@pytest.mark.parametrize(
    ("columns", "test"),
    [(["message_id"], EACH_CONSUMER), (["message_id", "consumer", "received_at"], WAITS)],
    ids=["narrower", "wider"],
)
def test_wrong_unique_key_is_detected(columns: list[str], test: str, mariadb_url: URL, tmp_path: Path) -> None:
    """This matters where the claim has no conflict target, unlike on PostgreSQL and SQLite."""
    url = mariadb_url.set(drivername=MARIADB_DRIVER)
    migrate(repository(EXAMPLE, tmp_path), url)
    replace_key(url, *columns)
    assert_seen(test, tmp_path, url)


def replace_key(url: URL, *columns: str) -> None:
    """Drop the inbox's unique key, and create one on `columns` if any are given."""
    engine = create_engine(url)
    table = Table("inbox", MetaData(), autoload_with=engine)
    for index in list(table.indexes):
        index.drop(engine)
    if columns:
        Index("another", *(table.c[name] for name in columns), unique=True).create(engine)
    engine.dispose()
