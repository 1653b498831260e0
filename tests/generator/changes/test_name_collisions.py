"""A migration aborts if a name that it needs is in use, and uniqueness stays enforced throughout."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from alembic.util import CommandError
from sqlalchemy import Engine, create_engine, inspect
from sqlalchemy.exc import DBAPIError

from inboxgen.dialects import DATABASES
from inboxgen.model import MYSQL_DIALECTS, DedupKey, Dialect, Inbox
from inboxgen.schema import create_statements
from tests.generator.changes.case_steps import begin_case, copy_applied_case
from tests.generator.changes.cases import CASES, ENGINES
from tests.generator.changes.databases import url_of
from tests.generator.changes.revision_steps import revision, run
from tests.support.repositories import Repository, fill

CHANGES = ["index_to_alternate_key", "rename_dedup_key", "add_key_column", "remove_key_column", "rename_table"]


@pytest.fixture(params=ENGINES)
def engine(request: pytest.FixtureRequest) -> Iterator[Engine]:
    url = url_of(request, request.param)
    made = create_engine(url)
    yield made
    made.dispose()


def kind_of(engine: Engine) -> Dialect:
    return Dialect("mariadb" if getattr(engine.dialect, "is_mariadb", False) else engine.dialect.name)


def migrated(repository: Repository, engine: Engine, change: str) -> tuple[Inbox, Path]:
    """Create and fill the old inbox, and generate the revision that changes it."""
    begin_case(repository, CASES[change])
    old, kind = repository.inbox(), kind_of(engine)
    execute(engine, *create_statements(old, kind))
    fill(engine.url, old, 20)
    known = set(repository.root.glob("migrations/versions/*.py"))
    copy_applied_case(repository, CASES[change])
    (path,) = set(repository.root.glob("migrations/versions/*.py")) - known
    return old, path


def execute(engine: Engine, *statements: str) -> None:
    with engine.begin() as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)


def has_unique_key(engine: Engine, table: str, key: DedupKey) -> bool:
    """Return whether the table has a unique index or constraint on the key's columns."""
    inspector = inspect(engine)
    found = [index["column_names"] for index in inspector.get_indexes(table) if index["unique"]]
    found += [constraint["column_names"] for constraint in inspector.get_unique_constraints(table)]
    return list(key.columns) in found


# Each change builds its key in its own way on PostgreSQL and on MariaDB, whose DDL is mostly MySQL's. The scope of a
# name depends only on the database, and on SQLite also on the kind of key.
@pytest.mark.parametrize(
    ("engine", "where", "change"),
    [
        *((engine, "the inbox", change) for engine in ("postgresql", "mariadb") for change in CHANGES),
        *((engine, "another table", "rename_dedup_key") for engine in ENGINES),
        ("sqlite", "another table", "index_to_alternate_key"),
    ],
    indirect=["engine"],
)
def test_index_name_collision(engine: Engine, tmp_path: Path, change: str, where: str) -> None:
    repository, kind = Repository(tmp_path), kind_of(engine)
    old, path = migrated(repository, engine, change)
    new = repository.inbox()
    table = DATABASES[kind].quoted(old.table.name if where == "the inbox" else "other")
    name, columns = DATABASES[kind].quoted(new.dedup.name), DATABASES[kind].columns(old.dedup_columns[-1:])
    if where == "another table":
        execute(engine, f"CREATE TABLE {table} ({columns} VARCHAR(200))")
    execute(engine, f"CREATE INDEX {name} ON {table} ({columns})")
    # Index names are per table on MySQL and MariaDB, and SQLite does not register constraint names.
    if where == "another table" and (kind in MYSQL_DIALECTS or (kind, change) == ("sqlite", CHANGES[0])):
        run(revision(path), "upgrade", engine)
        assert has_unique_key(engine, new.table.name, new.dedup)
        return
    with pytest.raises((DBAPIError, CommandError)):
        run(revision(path), "upgrade", engine)
    held = next(name for name in (old.table.name, new.table.name) if name in inspect(engine).get_table_names())
    assert has_unique_key(engine, held, old.dedup)
    execute(engine, f"DROP INDEX {name}" + (f" ON {DATABASES[kind].quoted(held)}" if kind in MYSQL_DIALECTS else ""))
    run(revision(path), "upgrade", engine)
    assert has_unique_key(engine, new.table.name, new.dedup)


def test_table_name_collision_aborts_the_migration(engine: Engine, tmp_path: Path) -> None:
    repository, kind = Repository(tmp_path), kind_of(engine)
    old, path = migrated(repository, engine, "rename_table")
    there = DATABASES[kind].quoted(repository.inbox().table.name)
    execute(engine, f"CREATE TABLE {there} (id INTEGER)")
    with pytest.raises(DBAPIError):
        run(revision(path), "upgrade", engine)
    assert has_unique_key(engine, old.table.name, old.dedup)
    execute(engine, f"DROP TABLE {there}")
    run(revision(path), "upgrade", engine)
    assert has_unique_key(engine, repository.inbox().table.name, repository.inbox().dedup)
