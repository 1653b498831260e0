"""SQL Server's statements, drivers and syntax."""

import re
from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

import sqlalchemy as sa
from sqlalchemy.ext.compiler import compiles

from . import Database, Driver, KeyParameter, Syntax

# Selects the number of COMMITs that SQL Server needs to make the transaction durable.
TRANCOUNT = sa.select(sa.literal_column("@@TRANCOUNT", sa.Integer))
XACT_ABORT = "SELECT @@OPTIONS & 16384"  # the bit for SET XACT_ABORT ON

# Transact-SQL needs no semicolons, so a command counts anywhere. Two statements are
# allowed when sent alone, because SQLAlchemy uses them for savepoints: a conditional
# BEGIN TRANSACTION, and ROLLBACK TRANSACTION with a name.
_SYNTAX = Syntax(
    keywords=re.compile("COMMIT|ROLLBACK|TRAN|USE|EXEC"),
    ignored=r"""(?isx)
    '(?:[^']|'')*' | "(?:[^"]|"")*" | --[^\r\n]* | /\*.*?(?:\*/|\Z)
    | \[(?:[^\]]|\]\])*\]""",
    ending=r"""(?ix)
    \A(?!\s*(?:ROLLBACK\s+TRAN(?:SACTION)?\s+[\w@#$]+
    |IF\s+@@TRANCOUNT\s*=\s*0\s+BEGIN\s+TRANSACTION)\s*(?:;\s*)?\Z)
    [\s\S]*?(?<![\w@#$])
    (COMMIT|ROLLBACK|BEGIN\s+(?:DISTRIBUTED\s+)?TRAN(?:SACTION)?
    |SET\s+IMPLICIT_TRANSACTIONS)\b""",
    lasting=r"(?i)(?<![\w@#$])(USE(?!\s+(?:HINT|PLAN)\b)|EXEC(?:UTE)?\s+AS)\b",
    cleanup=r"""(?ix) SET \s+ \w+ \s+ (?:[\w.#]+\s+)? (?:ON|OFF|-?\d+)
    | DROP \s+ TABLE \s+ (?:IF\s+EXISTS\s+)? \#\w+""",
)


def _pymssql_autocommits(connection: Any) -> object:
    return connection.autocommit_state


class SQLServer(Database):
    """SQL Server."""

    names = ("mssql",)
    known_drivers: ClassVar[Mapping[str, Driver]] = {
        "pyodbc": Driver(),
        "pymssql": Driver(_pymssql_autocommits),
        # Only SQLAlchemy 2.1 can create its engine. The import does not require that
        # version, because the package may be used with another database.
        "mssqlpython": Driver(),
        "aioodbc": Driver(),
    }
    syntax = _SYNTAX
    clock = "SYSUTCDATETIME()"
    # DATEADD rejects a NULL that has no type.
    clock_plus_seconds = (
        "DATEADD(second, CAST(:inbox__seconds AS int), SYSUTCDATETIME())"
    )
    lookup_takes_locks = True
    # With XACT_ABORT ON, a rejected INSERT would end the transaction. The savepoint
    # undoes a row that the claim cannot recognize as its own.
    claims_cautiously = True

    def insert(self, table: sa.Table, key: Sequence[sa.Column[Any]]) -> sa.Insert:
        """Select the id of the new row."""
        return _InsertSelectingId(table)

    def lookup(self, query: sa.Select[Any], table: sa.Table) -> sa.Select[Any]:
        """Take a lock, or READ UNCOMMITTED could return an uncommitted marker."""
        return query.with_hint(table, "WITH (READCOMMITTEDLOCK)", "mssql")

    def same_text(
        self, column: sa.Column[str], value: sa.ColumnElement[str]
    ) -> sa.ColumnElement[bool]:
        """Use a binary collation. It ignores trailing spaces, which no key has."""
        return column.collate("Latin1_General_100_BIN2") == value

    def confirm_claim(self, *is_marker: sa.ColumnElement[bool]) -> sa.Select[Any]:
        """Select @@TRANCOUNT, or no row if the claimed marker was rolled back."""
        return TRANCOUNT.where(*is_marker)


class _InsertSelectingId(sa.Insert):
    """An INSERT that selects the new row's id, because SET NOCOUNT hides the row count.

    It selects nothing if a trigger or IGNORE_DUP_KEY discarded the row.
    """

    inherit_cache = True


@compiles(_InsertSelectingId, "mssql")
def _compile_insert(insert: _InsertSelectingId, compiler: Any, **options: Any) -> str:
    # The first statement covers a transaction that a handler ended without the driver
    # noticing. The marker would otherwise be committed without its effect.
    #
    # SCOPE_IDENTITY() keeps the id of an earlier INSERT, so it is compared with its
    # previous value. That INSERT can be into another table, and have the same id by
    # chance. The claim then looks rejected, and gets a higher id on its second attempt.
    # Distinguishing the two would cost every claim a read of the table.
    return (
        "IF @@TRANCOUNT = 0 AND @@OPTIONS & 2 = 0 "
        "THROW 50001, 'inbox claim needs an open transaction', 1;\n"
        "DECLARE @last decimal(38) = SCOPE_IDENTITY();\n"
        f"{compiler.visit_insert(insert, **options)};\n"
        "SELECT SCOPE_IDENTITY()\n"
        "WHERE @@ROWCOUNT = 1 AND SCOPE_IDENTITY() <> COALESCE(@last, 0)"
    )


class CastVarchar(sa.TypeDecorator[str]):
    """Casts a parameter. No key is this long, so the cast truncates none."""

    impl = sa.VARCHAR
    cache_ok = True

    def bind_expression(self, bindparam: Any) -> sa.ColumnElement[str]:
        return sa.cast(bindparam, sa.VARCHAR(8000))


@compiles(KeyParameter, "mssql")
def _compile_key(parameter: KeyParameter, compiler: Any, **options: Any) -> str:
    # pymssql sends text as nvarchar, and SQL Server would convert a varchar column.
    if not parameter.type.compile(compiler.dialect).startswith("VARCHAR"):
        return str(compiler.visit_bindparam(parameter, **options))
    if not parameter.expanding:
        return (
            f"CAST({compiler.visit_bindparam(parameter, **options)} AS VARCHAR(8000))"
        )
    each_cast = sa.bindparam(parameter.key, type_=CastVarchar(), expanding=True)
    return str(compiler.visit_bindparam(each_cast, **options))
