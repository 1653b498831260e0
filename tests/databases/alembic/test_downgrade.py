"""A downgrade does not drop the inbox while a message could still be redelivered."""

from datetime import timedelta
from pathlib import Path

from sqlalchemy import URL, create_engine, inspect, text

from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect, Retention
from tests.support.alembic_projects import (
    ProcessResult,
    add_first_revision,
    alembic,
    make_inbox,
    write_init_environment,
    write_package,
)
from tests.support.repositories import execute

WINDOW = 10_000  # seconds


def upgraded(root: Path, url: URL, *, retention: Retention | None) -> None:
    inbox = make_inbox(retention=retention)
    write_package(root, inbox)
    write_init_environment(root, inbox)
    add_first_revision(root, inbox)
    completed = run(root, url, "upgrade head")
    assert completed.status == 0, completed.stderr


def run(root: Path, url: URL, *commands: str) -> ProcessResult:
    return alembic(root, *commands, env={"DATABASE_URL": url.render_as_string(hide_password=False)})


def mark(url: URL, received: int, processed: int | None) -> None:
    """Insert a marker. Its timestamps are given in seconds before the server's current time."""
    dialect = Dialect(url.get_backend_name())

    def ago(seconds: int | None) -> str:
        if seconds is None:
            return "NULL"
        return DATABASES[dialect].ago(seconds) if seconds else DATABASES[dialect].clock

    statement = (
        "INSERT INTO inbox (message_id, consumer, received_at, processed_at)"
        f" VALUES ('m{received}', 'credit', {ago(received)}, {ago(processed)})"
    )
    engine = create_engine(url)
    with engine.begin() as connection:
        connection.execute(text(statement.replace(":", r"\:")))
    engine.dispose()


def has_inbox(url: URL) -> bool:
    engine = create_engine(url)
    try:
        return inspect(engine).has_table("inbox")
    finally:
        engine.dispose()


def test_downgrade_aborts_while_a_marker_is_within_retention(tmp_path: Path, engine_url: URL) -> None:
    upgraded(tmp_path, engine_url, retention=Retention(timedelta(seconds=WINDOW), ""))
    for ages in [(0, 0), (WINDOW - 60, None), (2 * WINDOW, WINDOW - 60), (WINDOW - 60, 2 * WINDOW)]:
        execute(engine_url, "DELETE FROM inbox")
        mark(engine_url, *ages)

        completed = run(tmp_path, engine_url, "downgrade base")

        assert has_inbox(engine_url), ages
        assert "inbox holds markers within the retention period" in completed.error, ages
        assert "pass -x drop_inbox=inbox to Alembic" in completed.error, ages


def test_downgrade_succeeds_when_all_markers_have_expired(tmp_path: Path, engine_url: URL) -> None:
    upgraded(tmp_path, engine_url, retention=Retention(timedelta(seconds=WINDOW), ""))
    mark(engine_url, WINDOW + 60, None)
    mark(engine_url, WINDOW + 90, WINDOW + 60)

    completed = run(tmp_path, engine_url, "downgrade base")

    assert completed.status == 0, completed.stderr
    assert not has_inbox(engine_url)


def test_any_marker_blocks_the_downgrade_without_retention(tmp_path: Path, engine_url: URL) -> None:
    upgraded(tmp_path, engine_url, retention=None)
    mark(engine_url, 400 * 86_400, 400 * 86_400)

    rejected = run(tmp_path, engine_url, "downgrade base")
    assert "inbox holds markers. Their messages could be processed twice" in rejected.error
    assert has_inbox(engine_url)

    other = run(tmp_path, engine_url, "-x drop_inbox=outbox downgrade base")
    assert "inbox holds markers" in other.error
    assert has_inbox(engine_url)

    asked = run(tmp_path, engine_url, "-x drop_inbox=inbox downgrade base")
    assert asked.status == 0, asked.stderr
    assert not has_inbox(engine_url)
