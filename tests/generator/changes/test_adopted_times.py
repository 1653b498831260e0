"""On SQLite, `purge` never deletes an adopted table's new rows because their times are not text."""

import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.orm import sessionmaker

from tests.generator.changes.adopted_table import (
    KEY,
    SPEC,
    create,
    generate,
    refusal,
    run_adoption,
    unique_keys,
)
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.support.generated import consume, generated
from tests.support.pages import blocks, section
from tests.support.repositories import execute

TABLE = "processed_messages"
RETAINED = SPEC + "retention: 30d\n"
SPECS = {"standalone": RETAINED.replace("runtime: copy", "runtime: none"), "runtime": RETAINED}
NOW = "datetime('now')"
SECONDS = "CAST(strftime('%s', 'now') AS INTEGER)"
MILLISECONDS = f"{SECONDS} * 1000"
# The declared type of the time columns, and the current time. A TEXT column stores a number as text.
NUMBERS = {
    "milliseconds": ("DATETIME", MILLISECONDS),
    "seconds": ("INTEGER", SECONDS),
    "Julian day": ("REAL", "julianday('now')"),
    "milliseconds as text": ("TEXT", MILLISECONDS),
    "seconds as text": ("TEXT", SECONDS),
}
# The times of receipt and of processing.
CORRECT_TIMES = {
    "SQLite": (NOW, NOW),
    "ISO 8601": ("strftime('%Y-%m-%dT%H:%M:%fZ', 'now')",) * 2,
    "offset": (f"{NOW} || '+00:00'",) * 2,
    "numeric time of receipt": (MILLISECONDS, NOW),
}


@pytest.fixture(scope="module", params=SPECS)
def spec(request):
    return SPECS[request.param]


@pytest.fixture(scope="module")
def repository(spec, tmp_path_factory):
    return generate(tmp_path_factory.mktemp("adoption"), spec)


def store(url, message, received_at, processed_at):
    values = f"'{message}', 'credit', {received_at}, {processed_at}"
    execute(url, f"INSERT INTO {TABLE} (message_id, handler, created_at, done_at) VALUES ({values})")


def create_with_numbers(url, numbers):
    """Create a table with an expired row and a new one whose times are text, and a new row whose times are numbers."""
    column_type, now = NUMBERS[numbers]
    execute(url, create("sqlite").replace("DATETIME", column_type))
    store(url, "expired", *["date('now', '-1 year')"] * 2)
    store(url, "text", NOW, NOW)
    store(url, "number", now, now)


def repeated_after_a_purge(spec, url, *messages):
    """Purge, deliver the messages, and return those that were processed again."""
    package = generated(spec)
    sessions = sessionmaker(create_engine(url, poolclass=NullPool))
    package.purge(sessions)

    def is_processed(message):
        key = package.MessageKey(message_id=message)
        return consume(package, sessions, "credit", key, {}, lambda *_: None).outcome.name == "PROCESSED"

    return [message for message in messages if is_processed(message)]


def run(url, statement):
    with closing(sqlite3.connect(url.database)) as connection, connection:
        return connection.execute(statement).fetchall()


@pytest.mark.parametrize("numbers", NUMBERS)
def test_the_adoption_stops_at_numbers(numbers, spec, repository, sqlite_url):
    create_with_numbers(sqlite_url, numbers)
    expected = "Write created_at and done_at as YYYY-MM-DD HH:MM:SS in UTC. Found 1 for credit."
    scripts = [repository.alembic(sqlite_url, "upgrade head --sql").stdout]
    if spec == SPECS["runtime"]:  # With Alembic, a standalone inbox has no SQL file for a revision.
        scripts.append(sql_file(repository, sqlite_url))
    for script in scripts:
        assert expected in run_in_client(sqlite_url, script)
    assert expected in refusal(repository, sqlite_url)
    assert KEY not in unique_keys(sqlite_url)


@pytest.mark.parametrize("times", CORRECT_TIMES)
def test_a_table_that_is_purged_correctly_is_adopted(times, spec, repository, sqlite_url):
    execute(sqlite_url, create("sqlite"))
    store(sqlite_url, "new", *CORRECT_TIMES[times])
    run_adoption(repository, sqlite_url)
    assert repeated_after_a_purge(spec, sqlite_url, "new") == []


@pytest.mark.parametrize("numbers", ["milliseconds", "milliseconds as text", "seconds", "seconds as text"])
def test_the_documented_conversion_changes_only_its_own_format(numbers, spec, repository, sqlite_url):
    create_with_numbers(sqlite_url, numbers)
    (conversion,) = (block.text for block in blocks(section("adoption.md", "Times on SQLite")))
    run(sqlite_url, conversion)
    if numbers.startswith("seconds"):
        assert "Found 1 for credit." in refusal(repository, sqlite_url)
        run(sqlite_url, conversion.replace("/ 1000", "").replace("1e11", "1e8"))
    run_adoption(repository, sqlite_url)
    assert repeated_after_a_purge(spec, sqlite_url, "expired", "text", "number") == ["expired"]


@pytest.mark.parametrize("numbers", NUMBERS)
def test_the_upgrade_note_protects_a_table_that_is_already_adopted(numbers, spec, repository, sqlite_url):
    column_type, now = NUMBERS[numbers]
    execute(sqlite_url, create("sqlite").replace("DATETIME", column_type))
    run_adoption(repository, sqlite_url)
    store(sqlite_url, "lost", now, now)
    assert repeated_after_a_purge(spec, sqlite_url, "lost") == ["lost"]

    execute(sqlite_url, f"DELETE FROM {TABLE}")
    store(sqlite_url, "expired", *["date('now', '-1 year')"] * 2)
    store(sqlite_url, "number", now, now)
    store(sqlite_url, "text", NOW, NOW)
    query, update = (block.text for block in blocks(section("upgrading.md", "Adopted times on SQLite")))
    assert [row[1] for row in run(sqlite_url, query)] == ["number"]
    run(sqlite_url, update)
    assert run(sqlite_url, query) == []
    assert repeated_after_a_purge(spec, sqlite_url, "expired", "text", "number") == ["expired"]
    verified = repository.inboxgen("verify", "orders.yaml", "--url", str(sqlite_url))
    assert verified.code == 0, verified.output
