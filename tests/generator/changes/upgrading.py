"""Run a repository's Alembic commands, and check the resulting schema."""

import re
import sqlite3
from contextlib import closing
from pathlib import Path

from sqlalchemy import URL, create_engine, inspect, text

from tests.generator.changes.cases import Case
from tests.support.repositories import Repository, execute

ROUND = ("upgrade head", "check", "downgrade -1", "upgrade head", "check")
SILENT = "No new upgrade operations detected."


def prepare(case: Case, url: URL) -> None:
    if case.name == "move_to_schema":
        execute(url, "CREATE SCHEMA messaging")


def up(repository: Repository, url: URL, *commands: str) -> str:
    completed = repository.alembic(url, *commands)
    assert completed.status == 0, completed.stderr
    return completed.stdout + completed.stderr


def assert_fresh(repository: Repository, url: URL, fresh: Path) -> None:
    """Assert that the SQLite schema has the same definitions as that of a new repository."""
    if url.get_backend_name() != "sqlite":
        return
    with closing(sqlite3.connect(fresh)) as made:
        made.executescript((repository.root / "golden" / repository.inbox().name / "sqlite/schema.sql").read_text())
    engines = [create_engine(url), create_engine(URL.create("sqlite", database=str(fresh)))]
    query = text("SELECT name, sql FROM sqlite_master WHERE tbl_name <> 'alembic_version' ORDER BY name")
    found = [dict(engine.connect().execute(query).all()) for engine in engines]
    for engine in engines:
        engine.dispose()
    migrated, created = ({name: _definitions(str(sql)) for name, sql in schema.items()} for schema in found)
    assert migrated == created
    assert inspect(create_engine(url)).has_table(repository.inbox().table.name)


def _definitions(ddl: str) -> list[str]:
    """Split DDL into its columns and constraints. Changes in place affect their quotes, order and ignored lengths."""
    words = re.sub(r'"|(?<=VARCHAR)\(\d+\)|(?<!NOT) NULL', "", " ".join(ddl.split()))
    if not words.startswith("CREATE TABLE"):
        return [words]
    body = words.partition("(")[2].removesuffix(")")
    return sorted(part.strip() for part in re.split(r",(?![^(]*\))", body))
