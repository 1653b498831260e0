"""Builds an inbox's SQLAlchemy metadata for each dialect, and compiles it to DDL."""

import re
from typing import Any

from sqlalchemy import (
    Column,
    Identity,
    Index,
    MetaData,
    PrimaryKeyConstraint,
    Table,
    TextClause,
    UniqueConstraint,
    text,
)
from sqlalchemy.schema import CreateIndex, CreateTable, ExecutableDDLElement
from sqlalchemy.sql.elements import quoted_name
from sqlalchemy.types import TypeEngine

from inboxgen.dialects import DATABASES
from inboxgen.model import (
    ENTITY_TYPE,
    LETTER_TYPES,
    OPTIONAL_IN_LETTERS,
    OUTBOX_TYPES,
    REQUIRED_IN_OUTBOX,
    DedupKey,
    Dialect,
    Inbox,
    KeyType,
    Kind,
    LetterTable,
    OutboxTable,
    SideTable,
    Uniqueness,
    VersionTable,
)
from inboxgen.model.indexes import TableIndex
from inboxgen.names import default_name

# The marker table's comments. Do not reword them: databases store them, and lock files hash the legacy one.
_COMMENT = "Processed messages. Deleting a row lets its message be processed again."
LEGACY_COMMENT = "A handled message: keep it while it may come again, or it is applied twice."

# SQLAlchemy 2.0 emits MySQL's table options in the order of a set, which depends on the hash seed.
_TABLE_OPTIONS = re.compile(r"\n\)(?:(?P<comment>COMMENT='.*') )?(?P<engine>ENGINE=\w+)")


def column_types(inbox: Inbox, dialect: Dialect) -> dict[str, TypeEngine[Any]]:
    """Return the type of each column of the marker table, in table order."""
    types = DATABASES[dialect].types
    table = inbox.table
    return {
        table.id: types.identity(),
        **{column.column: types.key_type(column.type) for column in (*inbox.key, *inbox.unused_columns)},
        table.consumer: types.key_type(inbox.consumer_type),
        table.received_at: types.instant(),
        table.processed_at: types.instant(),
        **{column.column: types.key_type(column.type) for column in inbox.optional_columns},
    }


def table_comment(inbox: Inbox) -> str:
    """Return the marker table's comment."""
    return LEGACY_COMMENT if inbox.keeps_legacy("plain_table_comment") else _COMMENT


def build_table(inbox: Inbox, dialect: Dialect) -> Table:
    """Build the marker table in a new MetaData, with every name explicit and quoted."""
    names = inbox.table
    defaults = column_defaults(inbox, dialect)
    nullable = {names.processed_at, *(column.column for column in inbox.optional_columns if not column.default)}
    columns = [
        Column(
            quoted_name(name, quote=True),
            type_,
            *([Identity()] if name == names.id else []),
            nullable=name in nullable,
            server_default=defaults.get(name),
            info={"default": default_name(names.name, name)},
        )
        for name, type_ in column_types(inbox, dialect).items()
    ]
    return Table(
        quoted_name(names.name, quote=True),
        MetaData(),
        *columns,
        PrimaryKeyConstraint(
            *DATABASES[dialect].primary_key_columns(inbox),
            name=quoted_name(names.primary_key, quote=True),
            mssql_clustered=True,
        ),
        *(_unique_key(key, dialect) for key in dedup_keys(inbox)),
        *_indexes(inbox, names.name, dialect),
        schema=quoted_name(names.schema, quote=True) if names.schema else None,
        comment=table_comment(inbox),
        **DATABASES[dialect].layout_options(inbox),
        **DATABASES[dialect].table_options,
        **DATABASES[dialect].id_options,
    )


def build_version_table(inbox: Inbox, names: VersionTable, dialect: Dialect) -> Table:
    """Build the entity version table in the inbox's schema."""
    types = DATABASES[dialect].types
    columns = {
        names.consumer: types.key_type(inbox.consumer_type),
        names.entity: types.key_type(ENTITY_TYPE),
        names.version: types.key_type(KeyType(Kind.BIGINT)),
        names.applied_at: types.instant(),
    }
    return Table(
        quoted_name(names.name, quote=True),
        MetaData(),
        *(Column(quoted_name(name, quote=True), type_, nullable=False) for name, type_ in columns.items()),
        *_added_columns(inbox, names, dialect),
        *_indexes(inbox, names.name, dialect),
        PrimaryKeyConstraint(
            names.consumer, names.entity, name=quoted_name(names.primary_key, quote=True), mssql_clustered=True
        ),
        schema=quoted_name(inbox.table.schema, quote=True) if inbox.table.schema else None,
        **DATABASES[dialect].table_options,
    )


def build_letter_table(inbox: Inbox, names: LetterTable, dialect: Dialect) -> Table:
    """Build the dead-letter table in the inbox's schema."""
    types = DATABASES[dialect].types
    columns = {field: types.key_type(type_) for field, type_ in LETTER_TYPES.items()} | {"id": types.identity()}
    return Table(
        quoted_name(names.name, quote=True),
        MetaData(),
        *(
            Column(
                quoted_name(getattr(names, field), quote=True),
                type_,
                *([Identity()] if field == "id" else []),
                nullable=field in OPTIONAL_IN_LETTERS,
            )
            for field, type_ in columns.items()
        ),
        *_added_columns(inbox, names, dialect),
        *_indexes(inbox, names.name, dialect),
        PrimaryKeyConstraint(names.id, name=quoted_name(names.primary_key, quote=True), mssql_clustered=True),
        UniqueConstraint(names.identity, name=quoted_name(names.identity_key, quote=True), mssql_clustered=False),
        schema=quoted_name(inbox.table.schema, quote=True) if inbox.table.schema else None,
        **DATABASES[dialect].table_options,
        **DATABASES[dialect].id_options,
    )


def build_outbox_table(inbox: Inbox, names: OutboxTable, dialect: Dialect) -> Table:
    """Build the outbox table in the inbox's schema."""
    types = DATABASES[dialect].types
    return Table(
        quoted_name(names.name, quote=True),
        MetaData(),
        Column(quoted_name(names.id, quote=True), types.identity(), Identity(), nullable=False),
        *(
            Column(quoted_name(name, quote=True), types.key_type(type_), nullable=name not in REQUIRED_IN_OUTBOX)
            for name, type_ in OUTBOX_TYPES.items()
        ),
        *_indexes(inbox, names.name, dialect),
        PrimaryKeyConstraint(names.id, name=quoted_name(names.primary_key, quote=True), mssql_clustered=True),
        schema=quoted_name(inbox.table.schema, quote=True) if inbox.table.schema else None,
        **DATABASES[dialect].table_options,
        **DATABASES[dialect].id_options,
    )


def build_side_table(inbox: Inbox, names: SideTable, dialect: Dialect) -> Table:
    """Build the dead-letter table, the outbox table or the entity version table."""
    if isinstance(names, OutboxTable):
        return build_outbox_table(inbox, names, dialect)
    if isinstance(names, LetterTable):
        return build_letter_table(inbox, names, dialect)
    return build_version_table(inbox, names, dialect)


def _added_columns(inbox: Inbox, names: SideTable, dialect: Dialect) -> list[Column[Any]]:
    types = DATABASES[dialect].types
    return [
        Column(quoted_name(column.column, quote=True), types.key_type(column.type), nullable=True)
        for column in inbox.added_columns(names)
    ]


def _indexes(inbox: Inbox, table: str, dialect: Dialect) -> list[Index]:
    indexes = []
    for index in DATABASES[dialect].indexes(inbox):
        if index.table == table:
            options: dict[str, Any] = {name: text(sql) for name, sql in index_predicates(index, dialect).items()}
            indexes.append(Index(quoted_name(index.name, quote=True), *index.columns, **options))
    return indexes


def index_predicates(index: TableIndex, *dialects: Dialect) -> dict[str, str]:
    """Return the keyword arguments of SQLAlchemy's `Index` that make `index` partial, as SQL."""
    return {
        f"{dialect}_where": index.where
        for dialect in dialects
        if index.where and DATABASES[dialect].uses_partial_indexes
    }


def dedup_keys(inbox: Inbox) -> tuple[DedupKey, ...]:
    """Return the current unique key, and the previous one if it remains until the contract migration."""
    leftover = inbox.leftover
    return (inbox.dedup, leftover.key) if leftover and leftover.held else (inbox.dedup,)


def column_defaults(inbox: Inbox, dialect: Dialect) -> dict[str, TextClause]:
    """Return the server defaults, which let a release insert rows without the columns that it does not know."""
    columns = inbox.leftover.defaults if inbox.leftover else ()
    values = [(column.column, column.type, column.backfill) for column in columns]
    values += [(column.column, column.type, column.default) for column in inbox.optional_columns if column.default]
    literals = {name: DATABASES[dialect].literal(type_, value) for name, type_, value in values}
    return {name: text(value.replace(":", r"\:")) for name, value in literals.items()}


def _unique_key(key: DedupKey, dialect: Dialect) -> Index | UniqueConstraint:
    name = quoted_name(key.name, quote=True)
    if key.uniqueness is Uniqueness.INDEX and not DATABASES[dialect].index_in_table:
        return Index(name, *key.columns, unique=True, mssql_clustered=False)
    return UniqueConstraint(*key.columns, name=name, mssql_clustered=False, info={"uniqueness": key.uniqueness})


def index_statements(table: Table, dialect: Dialect) -> tuple[str, ...]:
    """Return the CREATE INDEX statements, unique ones first, then by name: SQLAlchemy stores them in a set."""
    indexes = sorted(table.indexes, key=lambda index: (not index.unique, str(index.name)))
    return tuple(compile_ddl(CreateIndex(index), dialect) for index in indexes)


def create_statements(inbox: Inbox, dialect: Dialect) -> tuple[str, ...]:
    """Return the statements, without terminators, that create the current schema in an empty database."""
    table = build_table(inbox, dialect)
    set_comment = DATABASES[dialect].describe(inbox, table_comment(inbox))
    statements = [compile_ddl(CreateTable(table), dialect), *index_statements(table, dialect), *set_comment]
    for names in inbox.side_tables:
        statements.append(create_side_table(inbox, names, dialect))
        statements += index_statements(build_side_table(inbox, names, dialect), dialect)
    return (*statements, *DATABASES[dialect].apply_layout(inbox))


def create_side_table(inbox: Inbox, names: SideTable, dialect: Dialect) -> str:
    """Return the CREATE TABLE statement for a side table."""
    return compile_ddl(CreateTable(build_side_table(inbox, names, dialect)), dialect)


def compile_ddl(element: ExecutableDDLElement, dialect: Dialect) -> str:
    """Compile `element` to SQL, with spaces instead of tabs and no trailing whitespace."""
    text = str(element.compile(dialect=DATABASES[dialect].sqlalchemy))
    text = _TABLE_OPTIONS.sub(_engine_first, text)
    return "\n".join(line.rstrip() for line in text.strip().replace("\t", "    ").splitlines())


def _engine_first(options: re.Match[str]) -> str:
    return "\n) " + " ".join(filter(None, options.group("engine", "comment")))
