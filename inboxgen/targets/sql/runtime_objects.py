"""Builds the runtime's objects for one dialect, as the generated package does, so that their SQL can be shown."""

from collections.abc import Iterable, Mapping
from types import SimpleNamespace
from typing import Any

from sqlalchemy import Column, Table

from inboxgen.model import LETTER_TYPES, Dialect, Inbox, LetterTable, VersionTable
from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.runtime.claims.database import Database
from inboxgen.runtime.claims.extra_columns import ExtraColumn, ExtraColumns
from inboxgen.runtime.claims.mssql import SQLServer
from inboxgen.runtime.claims.mysql import MySQL
from inboxgen.runtime.claims.postgresql import PostgreSQL
from inboxgen.runtime.claims.sqlite import SQLite
from inboxgen.runtime.dead_letters import table as letter_table
from inboxgen.runtime.external_effects.leases import Leases
from inboxgen.runtime.ignore_older import table as version_table
from inboxgen.runtime.inbox import definition
from inboxgen.schema import build_letter_table, build_table, build_version_table


def build_inbox(inbox: Inbox, dialect: Dialect) -> definition.InboxDefinition:
    """Return the runtime's inbox, with one database."""
    names = inbox.table
    optional = {column.field: column.column for column in names.optional}
    extra = [ExtraColumn(column.field, column.column, column.type.length) for column in names.extra]
    marker = _model(build_table(inbox, dialect), {})
    return definition.InboxDefinition(
        inbox.name,
        logger=__name__,
        marker=marker,
        key_class=definition.Key,
        holds={},
        unique_key=inbox.dedup_columns,
        databases=[_database(inbox, dialect)],
        classifier=Classifier(tables=()),
        id=names.id,
        consumer=names.consumer,
        received_at=names.received_at,
        processed_at=names.processed_at,
        fingerprint=optional.get("fingerprint"),
        result=optional.get("result"),
        extra=ExtraColumns(*extra) if extra else None,
        leases=Leases(marker, staged=False, **inbox.lease_columns) if inbox.claim_columns else None,
    )


def build_versions(
    inbox: Inbox, names: VersionTable, dialect: Dialect, core: definition.InboxDefinition
) -> version_table.VersionTable:
    """Return the runtime's table of entity versions."""
    columns = _columns(names, ("consumer", "entity", "version", "applied_at"))
    return version_table.VersionTable(core, _model(build_version_table(inbox, names, dialect), columns))


def build_letters(
    inbox: Inbox, names: LetterTable, dialect: Dialect, core: definition.InboxDefinition
) -> letter_table.LetterTable:
    """Return the runtime's dead-letter table."""
    columns = _columns(names, LETTER_TYPES) | {column.field: column.column for column in inbox.added_columns(names)}
    return letter_table.LetterTable(core, _model(build_letter_table(inbox, names, dialect), columns))


def _database(inbox: Inbox, dialect: Dialect) -> Database:
    if dialect is Dialect.POSTGRESQL:
        return PostgreSQL(
            drivers=list(PostgreSQL.known_drivers),
            partitioned=bool(inbox.table.partitioning),
            distributed=bool(inbox.table.distribution),
        )
    database = {Dialect.SQLITE: SQLite, Dialect.MSSQL: SQLServer}.get(dialect, MySQL)
    return database(drivers=list(database.known_drivers))


def _columns(names: LetterTable | VersionTable, fields: Iterable[str]) -> dict[str, str]:
    return {field: getattr(names, field) for field in fields}


class _Columns(dict[str, Column[Any]]):
    """Columns by attribute name, like a mapper's."""

    __getattr__ = dict.__getitem__


def _model(table: Table, columns: Mapping[str, str]) -> Any:
    """Stand in for a model, because importing the ORM would slow down every run.

    `columns` has the name of each column that the runtime finds by attribute.
    """
    by_attribute = _Columns({field: table.c[name] for field, name in columns.items()})
    return SimpleNamespace(__table__=table, __mapper__=SimpleNamespace(columns=by_attribute))
