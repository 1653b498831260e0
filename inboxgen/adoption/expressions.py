"""SQL expressions that read an existing table's columns in the form that `seed` expects."""

import sqlglot
from sqlglot import exp
from sqlglot.errors import SqlglotError

from inboxgen.adoption.table import Column, Table
from inboxgen.dialects import DATABASES
from inboxgen.model import MYSQL_DIALECTS, Dialect
from inboxgen.spec.hints.typos import closest


def column_sql(column: Column, dialect: Dialect) -> str:
    """Return the column's name, quoted only if necessary."""
    sql = DATABASES[dialect].sqlalchemy.identifier_preparer.quote(column.name)
    # SQLAlchemy doubles percent signs for some drivers.
    return sql.replace("%%", "%") if sql.count("%") > column.name.count("%") else sql


def value_sql(column: Column, dialect: Dialect) -> str:
    """Return an expression whose value does not depend on padding, the driver or the session's time zone."""
    name = column_sql(column, dialect)
    if column.type in ("char", "nchar", "bpchar") and dialect in (Dialect.POSTGRESQL, Dialect.MSSQL):
        return f"RTRIM({name})"
    if column.is_uuid and dialect is Dialect.MSSQL:
        return f"LOWER(CONVERT(char(36), {name}))"
    if column.type == "timestamp" and dialect in MYSQL_DIALECTS:
        return f"UNIX_TIMESTAMP({name})"
    return name


def consumer_sql(column: Column, dialect: Dialect) -> str:
    """Return an expression for the consumer's stored name, which must be text."""
    if column.is_binary and dialect in (*MYSQL_DIALECTS, Dialect.SQLITE):
        return f"HEX({column_sql(column, dialect)})"
    return value_sql(column, dialect)


def condition_problems(sql: str, table: Table) -> list[str]:
    """Return the likely mistakes in the condition for a processed row. Only the database can tell for certain."""
    try:
        condition = sqlglot.condition(sql, dialect=DATABASES[table.dialect].sqlglot_dialect)
    except SqlglotError:
        return ["check the syntax of `processed`: it could not be parsed as an SQL condition"]
    # The columns in a subquery can belong to other tables.
    names = {column.name for column in condition.find_all(exp.Column) if not column.find_ancestor(exp.Select)}
    known = [column.name for column in table.columns]
    return [
        f"`processed` uses {name}, which is not a column of {table.name}: "
        + (closest(name, known) or "put strings in single quotes")
        for name in sorted(names)
        if table.find(name) is None
    ]
