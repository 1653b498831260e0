"""Read a table's definition and row statistics from a database, without changing it."""

import re
import warnings
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.dialects.postgresql import DOMAIN
from sqlalchemy.engine.interfaces import ReflectedIndex

from inboxgen.adoption import AdoptionError
from inboxgen.adoption.column_names import FAILURE_DETAILS, holds_document
from inboxgen.adoption.ddl import read_table
from inboxgen.adoption.definitions import default_or_empty
from inboxgen.adoption.expressions import column_sql, consumer_sql
from inboxgen.adoption.index_columns import element_columns
from inboxgen.adoption.roles import Roles
from inboxgen.adoption.script import statements
from inboxgen.adoption.table import Column, Table, UniqueKey, canonical_type
from inboxgen.adoption.table_names import quoted, readings, reject_alembic_table
from inboxgen.changes.existing_table import column_problems, table_problems, union
from inboxgen.dialects import DATABASES
from inboxgen.dialects.fragments import spelled_out
from inboxgen.model import MYSQL_DIALECTS, Dialect, Inbox
from inboxgen.names import ALEMBIC_TABLE
from inboxgen.runtime.support.shell import quote
from inboxgen.spec.hints.typos import closest

MAX_CONSUMERS = 200
_MAX_STATUSES = 12
# What programs store for "not yet": nothing, zero, a negative number, infinity, or a year before 2000 or after 8999.
# SQL Server casts a datetime to text as "Jan  1 1900".
_PLACEHOLDER_TIME = re.compile(r"(0(\.0*)?|-.*|infinity)?$|([a-z]{3} +\d+ )?[019]\d{3}[- ]", re.IGNORECASE)
# MySQL's indexes belong to their tables. A PostgreSQL table also defines a type.
_USED_NAMES = {
    Dialect.POSTGRESQL: "SELECT relname FROM pg_class UNION SELECT typname FROM pg_type",
    Dialect.MSSQL: "SELECT name FROM sys.objects",
    Dialect.SQLITE: "SELECT name FROM sqlite_master",
    **dict.fromkeys(
        MYSQL_DIALECTS,
        "SELECT table_name FROM information_schema.tables WHERE table_schema = COALESCE(:schema, DATABASE())",
    ),
}


@dataclass(frozen=True)
class RowStatistics:
    """What the rows show. The defaults stand for a table whose rows are unknown."""

    consumers: tuple[str, ...] = ()
    duplicated_keys: int = 0
    unprocessed: int = 0
    placeholder_time: str | None = None
    statuses: tuple[str, ...] = ()


def reflect_table(connection: sa.Connection, dialect: Dialect, qualified_name: str) -> Table:
    """Return the definition of the table `name` or `schema.name`."""
    inspector = sa.inspect(connection)
    schema, name = _find_table(inspector, qualified_name)
    reject_alembic_table(name)
    table = Table(dialect, schema, name)
    # SQLAlchemy's reflection omits collations on SQLite, and inherited ones on MySQL.
    if dialect is Dialect.SQLITE:
        query = sa.text(
            "SELECT sql FROM sqlite_master WHERE tbl_name = :name AND sql NOT NULL ORDER BY type <> 'table'"
        )
        return read_table("\n;".join(connection.scalars(query, {"name": name})), dialect, None)
    if dialect in MYSQL_DIALECTS:
        connection.execute(sa.text("SET SESSION sql_mode = ''"))  # ANSI modes change the quotes and omit options.
        sql_name = connection.dialect.identifier_preparer.format_table(_source(table))
        table = read_table(connection.exec_driver_sql(f"SHOW CREATE TABLE {sql_name}").one()[1], dialect, None)
        table.schema = schema
        return table
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", sa.exc.SAWarning)  # about column types that SQLAlchemy does not know
        _reflect_columns(inspector, table)
        _reflect_keys(connection, inspector, table)
    if dialect is Dialect.POSTGRESQL:
        query = sa.text("SELECT collname FROM pg_collation WHERE NOT collisdeterministic")
        table.nondeterministic_collations = set(connection.scalars(query))
    return table


def read_used_names(connection: sa.Connection, table: Table) -> str:
    """Return the names that a new table or its keys could clash with, one on each line."""
    return "\n".join(connection.scalars(sa.text(_USED_NAMES[table.dialect]), {"schema": table.schema or None}))


def _find_table(inspector: sa.Inspector, text: str) -> tuple[str, str]:
    """Return the schema, which is empty for the default one, and the name of the table that `--table` means."""
    schemas = {schema.casefold() for schema in ("", *inspector.get_schema_names())}
    candidates = [
        ("" if schema == inspector.default_schema_name else schema, name)
        for schema, name in readings(text)
        if schema.casefold() in schemas
    ]
    found = [(schema, name) for schema, name in candidates if name in inspector.get_table_names(schema or None)]
    if len(found) == 1:
        return found[0]
    if found:
        choices = ", ".join(quote(".".join(quoted(part) for part in parts if part)) for parts in found)
        raise AdoptionError(
            f"{text} can mean several tables. Pass --table with one of these, with its quotes: {choices}"
        )
    if any(name in inspector.get_view_names(schema or None) for schema, name in candidates):
        raise AdoptionError(f"{text} is a view. Pass its table; you can then name the view in `seed.table`.")
    schema, name = candidates[-1]
    tables = [table for table in inspector.get_table_names(schema or None) if table != ALEMBIC_TABLE]
    fix = closest(name, tables) or "write SCHEMA.TABLE for a table in another schema."
    raise AdoptionError(f"the table {text} does not exist, or this user has no privilege on it: {fix}")


def _reflect_columns(inspector: sa.Inspector, table: Table) -> None:
    for reflected in inspector.get_columns(table.name, table.schema or None):
        type_ = reflected["type"]
        domain = type_.name if isinstance(type_, DOMAIN) else ""
        collation = getattr(type_, "collation", None) or ""
        default = reflected["computed"]["sqltext"] if "computed" in reflected else reflected.get("default") or ""
        while isinstance(type_, DOMAIN):
            default = default or str(type_.default or "")
            type_ = type_.data_type
        sql = "unknown" if isinstance(type_, sa.types.NullType) else type_.compile(inspector.dialect)
        column = Column(
            name=reflected["name"],
            type=canonical_type(re.sub(r"\(.*?\)| COLLATE .*", "", sql), table.dialect),
            # An enum's length is that of its longest value so far.
            length=0 if isinstance(type_, sa.Enum) else getattr(type_, "length", None) or 0,
            nullable=reflected["nullable"],
            collation=collation,
            default=default_or_empty(default),
            is_computed="computed" in reflected,
            is_identity="identity" in reflected or default.startswith("nextval("),
            domain=domain or "",
        )
        table.columns.append(column)


def _reflect_keys(connection: sa.Connection, inspector: sa.Inspector, table: Table) -> None:
    primary = inspector.get_pk_constraint(table.name, table.schema or None)
    if columns := primary["constrained_columns"]:
        table.keys.append(UniqueKey(primary["name"] or "", columns, is_primary=True, is_constraint=True))
    constraints: set[str] = set()
    if table.dialect is Dialect.MSSQL:  # SQLAlchemy reports its unique constraints as indexes.
        query = sa.text("SELECT name FROM sys.key_constraints WHERE OBJECT_NAME(parent_object_id) = :name")
        constraints.update(connection.scalars(query, {"name": table.name}))
    for index in inspector.get_indexes(table.name, table.schema or None):
        if index["unique"]:
            options = index.get("dialect_options", {})
            has_options = any(options.get(f"{table.dialect}_{option}") for option in ("where", "include"))
            key = UniqueKey(index["name"] or "", _index_columns(table, index))
            key.is_constraint = "duplicates_constraint" in index or key.name in constraints
            key.is_plain = not has_options and all(index["column_names"])
            table.keys.append(key)


def _index_columns(table: Table, index: ReflectedIndex) -> list[str]:
    names = []
    for position, name in enumerate(index["column_names"]):
        if name:
            names.append(name)
        else:
            names += element_columns(table, next(statements(f"({index['expressions'][position]})", table.dialect)))
    return list(dict.fromkeys(names))


def read_statistics(connection: sa.Connection, table: Table, roles: Roles) -> RowStatistics:
    """Count the rows that need attention, and list the consumers. Each query scans the table."""
    source = _source(table)
    unprocessed, placeholder_time = _read_times(connection, table, roles)
    consumers = []
    if roles.consumer:
        consumer = sa.literal_column(consumer_sql(roles.consumer, table.dialect), sa.String)
        query = sa.select(consumer).select_from(source).distinct().limit(MAX_CONSUMERS + 1)
        consumers = sorted(str(name) for name in connection.scalars(query) if name not in (None, ""))
        if len(consumers) > MAX_CONSUMERS:
            raise AdoptionError(
                f"{roles.consumer.name} has more than {MAX_CONSUMERS} values, so it does not seem to name consumers. "
                "Pass another column as --consumer, or include this one in --key."
            )
    return RowStatistics(
        consumers=tuple(consumers),
        duplicated_keys=_count_duplicated_keys(connection, table, roles),
        unprocessed=unprocessed,
        placeholder_time=placeholder_time,
        statuses=_read_statuses(connection, table, roles),
    )


def _count_duplicated_keys(connection: sa.Connection, table: Table, roles: Roles) -> int:
    if any(map(holds_document, roles.key)):
        return 0
    key = [sa.literal_column(column_sql(column, table.dialect), sa.String) for column in roles.dedup_columns]
    groups = sa.select(*key).select_from(_source(table)).where(*(column.is_not(None) for column in key)).group_by(*key)
    return connection.scalar(sa.select(sa.func.count()).select_from(groups.having(sa.func.count() > 1).subquery())) or 0


def _read_times(connection: sa.Connection, table: Table, roles: Roles) -> tuple[int, str | None]:
    """Return the number of rows without a time of processing, and a stored value that is not a real time, if any."""
    if roles.processed_at is None:
        return 0, None
    time = sa.literal_column(column_sql(roles.processed_at, table.dialect), sa.String)
    limits = [sa.cast(limit, sa.String(40)) for limit in (sa.func.min(time), sa.func.max(time))]
    query = sa.select(sa.func.count() - sa.func.count(time), *limits).select_from(_source(table))
    missing, *values = connection.execute(query).one()
    return missing, next((value for value in values if value is not None and _PLACEHOLDER_TIME.match(value)), None)


def _read_statuses(connection: sa.Connection, table: Table, roles: Roles) -> tuple[str, ...]:
    """Return the values of the likeliest status column, unless it holds times or free text such as error messages."""
    column = next(iter(roles.statuses), None)
    if column is None or column.is_time or re.fullmatch(FAILURE_DETAILS, column.name.lower()):
        return ()
    status = sa.cast(sa.literal_column(column_sql(column, table.dialect)), sa.String(40))
    query = sa.select(status).select_from(_source(table)).distinct().limit(_MAX_STATUSES + 1)
    values = sorted("NULL" if value is None else value for value in connection.scalars(query))
    return tuple(values) if len(values) <= _MAX_STATUSES else ()


def failed_checks(connection: sa.Connection, inbox: Inbox) -> list[str]:
    """Run the catalog checks of the adoption revision, which also find triggers, rules and partitioning."""
    (dialect,) = inbox.dialects
    database = DATABASES[dialect]
    query = spelled_out(union((column_problems(inbox, database), table_problems(inbox, database))))
    return [problem.partition(". ")[0] for problem in connection.scalars(sa.text(query.replace(":", r"\:")))]


def _source(table: Table) -> sa.TableClause:
    return sa.table(table.name, schema=table.schema or None)
