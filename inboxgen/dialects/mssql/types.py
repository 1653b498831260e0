"""Column types for SQL Server.

Keys use a binary collation. Comparisons still ignore trailing spaces in strings and trailing zeros in binary values.
"""

from typing import Any, cast

from sqlalchemy import BINARY, NVARCHAR, VARBINARY, VARCHAR, BigInteger, String, Uuid
from sqlalchemy.dialects import mssql
from sqlalchemy.dialects.mssql.base import MSDDLCompiler
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.schema import CreateColumn
from sqlalchemy.types import TypeEngine

from inboxgen.dialects.mssql.catalog import COLLATION
from inboxgen.model import KeyType, Kind


def key_type(key: KeyType) -> TypeEngine[Any]:
    """Return the column type for `key`. A type without a length compiles to its (max) form."""
    match key.kind:
        case Kind.UUID:
            return Uuid()
        case Kind.STRING:
            return NVARCHAR(key.length, collation=COLLATION)
        case Kind.ASCII:
            return VARCHAR(key.length, collation=COLLATION)
        case Kind.BYTES:
            return VARBINARY(key.length)
        case Kind.LONG_BYTES:
            return VARBINARY()
        case Kind.DIGEST:
            return BINARY(32)
        case Kind.BIGINT:
            return BigInteger()
        case Kind.WORD:
            return String(key.length)
        case Kind.TEXT | Kind.LONG_TEXT:
            return NVARCHAR()
        case Kind.LONG_ASCII:
            return VARCHAR()
        case Kind.UUID_TEXT:
            return String(36)
        case Kind.INSTANT:
            return instant()


def instant() -> TypeEngine[Any]:
    """Return DATETIME2. It has no time zone, so the runtime writes UTC."""
    untyped: Any = mssql.DATETIME2
    return cast(TypeEngine[Any], untyped())


def identity() -> TypeEngine[Any]:
    """Return the type of the IDENTITY column."""
    return BigInteger()


@compiles(mssql.DATETIME2, "mssql")
def _datetime2(instant: mssql.DATETIME2, compiler: object, **options: Any) -> str:
    """Render the default precision explicitly."""
    return "DATETIME2(7)"


@compiles(CreateColumn, "mssql")
def _create_column(create: CreateColumn, compiler: MSDDLCompiler, **options: Any) -> str:
    """Name the column's default constraint, so that a later migration can drop it."""
    column = create.element
    text: str = compiler.visit_create_column(create, **options)  # type: ignore[no-untyped-call]
    default = f" DEFAULT {compiler.get_column_default_string(column)}"
    name = column.info.get("default")
    if not name:
        return text
    return text.replace(default, f" CONSTRAINT {compiler.preparer.quote_identifier(name)}{default}", 1)
