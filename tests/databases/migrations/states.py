"""Describe a database's schema, rows and Alembic version, so that tests can compare them."""

import json
from dataclasses import dataclass

from sqlalchemy import inspect

from inboxgen.spec import load
from tests.databases.migrations.databases import Database
from tests.databases.migrations.repositories import SPEC, Release
from tests.support.repositories import fill
from tests.support.servers import autocommit_engine

MARKERS = 20
_INVALID_INDEXES = "SELECT indexrelid::regclass::text FROM pg_index WHERE NOT indisvalid"


@dataclass(frozen=True)
class State:
    """Everything in a database except Alembic's version table. The dictionaries' keys are table names."""

    columns: dict[str, set[str]]
    indexes: dict[str, set[str]]
    invalid_indexes: set[str]
    views: set[str]
    rows: dict[str, list[dict[str, object]]]


def state_of(where: Database) -> State:
    """Read the current state."""
    with autocommit_engine(where.owner).connect() as connection:
        catalog = inspect(connection)
        tables = [name for name in catalog.get_table_names() if name != "alembic_version"]
        invalid_indexes = connection.exec_driver_sql(_INVALID_INDEXES).scalars() if where.engine == "postgresql" else ()
        return State(
            {table: set(map(repr, catalog.get_columns(table))) for table in tables},
            {table: {json.dumps(index, default=str) for index in catalog.get_indexes(table)} for table in tables},
            set(invalid_indexes),
            set(catalog.get_view_names()),
            {
                table: list(map(dict, connection.exec_driver_sql(f"SELECT * FROM {table} ORDER BY 1").mappings()))
                for table in tables
            },
        )


def version_of(where: Database) -> str:
    """Return the revision that Alembic has recorded, or an empty string."""
    if not inspect(autocommit_engine(where.owner)).has_table("alembic_version"):
        return ""
    return "".join(str(row[0]) for row in where.rows("SELECT version_num FROM alembic_version"))


def add_markers(where: Database, release: Release, rows: int = MARKERS) -> None:
    """Insert markers that are older than any retention period into a release's table."""
    fill(where.owner, load(release.folder / SPEC), rows)
