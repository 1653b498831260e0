"""Column types for MySQL and MariaDB: binary collations for strings, and BINARY(16) for UUIDs.

MariaDB's native UUID type is avoided because it rejects ids that do not conform to RFC 4122.
"""

from typing import Any

from sqlalchemy import BINARY, VARBINARY, BigInteger, String, Text, UniqueConstraint
from sqlalchemy.dialects import mysql
from sqlalchemy.dialects.mysql.base import MySQLDDLCompiler
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.types import TypeEngine

from inboxgen.model import KeyType, Kind, Uniqueness


def key_type(key: KeyType, *, text: str = "utf8mb4_0900_bin", ascii_text: str = "ascii_bin") -> TypeEngine[Any]:
    """Return the column type for `key`. The collations default to MySQL's.

    MySQL has no NO PAD collation for ascii, so the runtime rejects trailing spaces in those columns.
    """
    match key.kind:
        case Kind.UUID:
            return BINARY(16)
        case Kind.STRING:
            return mysql.VARCHAR(key.length, charset="utf8mb4", collation=text)
        case Kind.ASCII:
            return mysql.VARCHAR(key.length, charset="ascii", collation=ascii_text)
        case Kind.BYTES:
            return VARBINARY(key.length)
        case Kind.DIGEST:
            return BINARY(32)
        case Kind.BIGINT:
            return BigInteger()
        case Kind.WORD:
            return String(key.length)
        case Kind.TEXT:
            # The text types store only ASCII, so the table's character set does not matter.
            return Text()
        case Kind.LONG_TEXT | Kind.LONG_ASCII:
            return mysql.LONGTEXT()
        case Kind.LONG_BYTES:
            return mysql.LONGBLOB()
        case Kind.UUID_TEXT:
            return String(36)
        case Kind.INSTANT:
            return instant()


@compiles(UniqueConstraint, "mysql", "mariadb")
def _unique(key: UniqueConstraint, compiler: MySQLDDLCompiler, **options: Any) -> str:
    """Render UNIQUE INDEX if the spec asks for an index. The server treats both forms alike."""
    if key.info.get("uniqueness") is not Uniqueness.INDEX:
        return compiler.visit_unique_constraint(key, **options)
    columns = ", ".join(compiler.preparer.quote(column.name) for column in key)
    return f"UNIQUE INDEX {compiler.preparer.format_constraint(key)} ({columns})"


def instant() -> TypeEngine[Any]:
    """Return DATETIME(6), which keeps microseconds. It has no time zone, so the runtime writes UTC."""
    return mysql.DATETIME(fsp=6)


def identity() -> TypeEngine[Any]:
    """Return the type of the AUTO_INCREMENT column."""
    return BigInteger()
