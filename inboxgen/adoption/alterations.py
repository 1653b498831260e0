"""Apply a script's later changes to a table, and reject those whose result is uncertain."""

import re
from typing import NoReturn

from inboxgen.adoption import AdoptionError
from inboxgen.adoption.clause import Clause
from inboxgen.adoption.definitions import add_definition, existing_column, read_column, read_default, read_type
from inboxgen.adoption.table import Table, UniqueKey
from inboxgen.model import MYSQL_DIALECTS, Dialect

# PostgreSQL shortens the parts of a generated name to fit 63 bytes, without splitting a character.
_POSSIBLY_SHORTENED_BYTES = 60


def alter_table(table: Table, clause: Clause) -> None:
    """Apply the actions of an ALTER TABLE statement."""
    clause.accept("WITH CHECK", "WITH NOCHECK")
    # On SQL Server, one verb covers the whole list.
    shared_verb = clause.at("ADD", "DROP CONSTRAINT") if table.dialect is Dialect.MSSQL else ""
    actions = clause.split()
    # Keys are dropped before others are added, in whichever order the statement lists them.
    for action in sorted(actions, key=lambda action: not action.at("DROP CONSTRAINT", "DROP INDEX", "DROP KEY")):
        if action.accept("ADD") or shared_verb == "ADD":
            add_definition(table, action)
        elif action.accept("DROP CONSTRAINT", "DROP INDEX", "DROP KEY") or (shared_verb and not action.at("COLUMN")):
            action.accept("CONSTRAINT")
            action.accept("IF EXISTS")
            drop_key(table, action.name(), action.line)
        elif action.at("DROP", "RENAME", "CHANGE") or shared_verb:
            reject_change(table, action.line, "drops or renames a part of")
        elif verb := action.accept("MODIFY", "ALTER"):
            _alter_column(table, verb, action)
    if len({frozenset(key.columns) for key in table.keys if key.is_primary}) > 1:
        reject_change(table, clause.line, "replaces the primary key of")


def drop_key(table: Table, name: str, line: int) -> None:
    """Remove the unique key with this name. The name may also be that of another constraint or index."""
    for key in _keys_named(table, name, line):
        table.keys.remove(key)


def rename_key(table: Table, name: str, new_name: str, line: int) -> None:
    """Rename the unique key with this name, if there is one."""
    for key in _keys_named(table, name, line):
        key.name = new_name


def rename_part(table: Table, name: str, new_name: str, line: int) -> None:
    """Rename an index, or reject the renaming of a column."""
    if table.find(name):
        reject_change(table, line, "drops or renames a part of")
    rename_key(table, name, new_name, line)


def reject_change(table: Table, line: int, what: str) -> NoReturn:
    """Raise the error for a statement that leaves the table's definition uncertain."""
    raise AdoptionError(
        f"line {line}: the script {what} {table.name}. Export the table's current definition, or use --url."
    )


def _keys_named(table: Table, name: str, line: int) -> list[UniqueKey]:
    if table.dialect is Dialect.POSTGRESQL:
        keys = [key for key in table.keys if key.name == name]
    elif table.dialect in MYSQL_DIALECTS and name.upper() == "PRIMARY":
        keys = [key for key in table.keys if key.is_primary]
    else:
        keys = [key for key in table.keys if key.name.casefold() == name.casefold()]
    for key in table.keys:
        if not keys and not key.name and re.fullmatch(_generated_name(table, key, name), name, re.IGNORECASE):
            columns = ", ".join(key.columns)
            reject_change(table, line, f"drops or renames {name}, which may be the unnamed key ({columns}) of")
    return keys


def _generated_name(table: Table, key: UniqueKey, name: str) -> str:
    """Return a pattern for the names that the database could have given to an unnamed key."""
    if table.dialect is Dialect.MSSQL:
        return "PK__.*" if key.is_primary else "UQ__.*"
    if table.dialect is Dialect.SQLITE:
        return "sqlite_autoindex_.*"
    if table.dialect in MYSQL_DIALECTS:
        first_column = re.escape(key.columns[0]) if key.columns else "functional_index"
        return "PRIMARY" if key.is_primary else rf"({first_column}{'' if key.is_plain else '|functional_index'})(_\d+)?"
    if key.is_primary:
        return r".*_pkey\d*"
    is_predictable = key.is_plain and len(name.encode()) < _POSSIBLY_SHORTENED_BYTES
    columns = re.escape("_".join(key.columns)) if is_predictable else ".*"
    return rf".*_{columns}_{'key' if key.is_constraint else 'idx'}\d*"


def _alter_column(table: Table, verb: str, action: Clause) -> None:
    action.accept("COLUMN")
    column = existing_column(table, action)
    if verb == "MODIFY" or table.dialect is Dialect.MSSQL:
        altered = read_column(table, column.name, action)
        if table.dialect is Dialect.MSSQL:  # MySQL's MODIFY replaces these too.
            altered.default = column.default
            altered.is_identity = column.is_identity
        table.columns[table.columns.index(column)] = altered
    elif action.accept("SET DEFAULT"):
        read_default(column, action)
    elif action.accept("DROP DEFAULT", "DROP IDENTITY", "DROP EXPRESSION"):
        column.default = ""
        column.is_identity = column.is_computed = False
    elif action.accept("ADD GENERATED"):
        column.is_identity = True
    elif change := action.accept("SET NOT NULL", "DROP NOT NULL"):
        column.nullable = change == "DROP NOT NULL"
    elif action.accept("TYPE", "SET DATA TYPE"):
        read_type(column, action)
        column.collation = action.name() if action.accept("COLLATE") else ""
