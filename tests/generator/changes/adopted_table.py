"""Create a hand-written marker table, and a repository that adopts it."""

from collections.abc import Iterable
from pathlib import Path
from traceback import format_exception_only
from typing import Any

import pytest
from sqlalchemy import URL, NullPool, create_engine, inspect
from sqlalchemy.exc import DBAPIError

from tests.generator.changes.revision_steps import revision, run
from tests.support.repositories import Repository, execute
from tests.support.stop_reason import stop_reason
from tests.support.tree_copies import copy_generated

SPEC = """\
inbox: orders
runtime: copy
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
table: {name: processed_messages, was: processed_messages}
names: {consumer: handler, received_at: created_at, processed_at: done_at}
consumers: [credit, email]
"""
KEY = "ix_processed_messages_message_id_handler"
COLLATED = {
    "sqlite": "",
    "postgresql": 'COLLATE "C"',
    "mariadb": "CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin",
    "mysql": "CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_bin",
}
IDENTITY = {
    "sqlite": "INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT",
    "postgresql": "BIGSERIAL PRIMARY KEY",
    "mariadb": "BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY",
    "mysql": "BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY",
}
INSTANT = {
    "sqlite": "DATETIME",
    "postgresql": "TIMESTAMP WITH TIME ZONE",
    "mariadb": "DATETIME(6)",
    "mysql": "DATETIME(6)",
}
ROWS = (("m1", "credit"), ("m1", "email"), ("m2", "credit"), ("M2", "credit"))
WITH_OPTIONS = SPEC.partition("consumers:")[0] + """\
broker: {kind: none}
dead_letters: {max_failures: 5}
messages: {Credit: {account: int, version: int}, Receipt: {number: int}}
consumers:
  credit: {handles: Credit, fingerprint: all, result: Receipt}
  search: {handles: Credit, ignore_older: {entity: account, version: version, carries: state}}
  email: {effect: external, lease: 1m}
"""


def with_mysql(cases: Iterable[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
    """Return the cases, with those for MariaDB repeated for MySQL."""
    return [again for case in cases for again in (case, ("mysql", *case[1:])) if again is case or case[0] == "mariadb"]


def column(engine: str, length: int) -> str:
    return f"VARCHAR({length}) {COLLATED[engine]} NOT NULL"


def create(engine: str, *, key: str = "", more: str = "") -> str:
    return (
        f"CREATE TABLE processed_messages (id {IDENTITY[engine]}, message_id {key or column(engine, 100)},"
        f" handler {column(engine, 200)}, created_at {INSTANT[engine]} NOT NULL, done_at {INSTANT[engine]}{more})"
    )


def insert(url: URL, *rows: tuple[str, str]) -> None:
    values = ", ".join(f"('{key}', '{handler}', '2020-01-01 00:00:00', '2020-01-01 00:00:00')" for key, handler in rows)
    execute(url, f"INSERT INTO processed_messages (message_id, handler, created_at, done_at) VALUES {values}")


def generate(folder: Path, spec: str = SPEC) -> Repository:
    """Fill the empty folder with a copy of the spec's first tree."""
    copy_generated(folder, (spec, "--init-alembic"))
    return Repository(folder)


def run_adoption(repository: Repository, url: URL) -> None:
    """Run the only revision in this process, which is much faster than Alembic's command, and records no version."""
    (path,) = repository.root.glob("migrations/versions/*.py")
    run(revision(path), "upgrade", create_engine(url, poolclass=NullPool))


def refusal(repository: Repository, url: URL) -> str:
    """Return the reason why `run_adoption` stopped."""
    with pytest.raises(DBAPIError) as raised:
        run_adoption(repository, url)
    return stop_reason("".join(format_exception_only(raised.value)))


def rejected(repository: Repository, url: URL, options: str = "") -> str:
    """Return the reason why `alembic upgrade` stopped."""
    return repository.alembic(url, f"{options} upgrade head").error


def unique_keys(url: URL) -> set[str | None]:
    engine = create_engine(url)
    inspector = inspect(engine)
    found = {index["name"] for index in inspector.get_indexes("processed_messages") if index["unique"]}
    engine.dispose()
    return found
