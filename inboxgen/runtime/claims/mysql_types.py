"""Custom column types for MySQL and MariaDB."""

from collections.abc import Callable
from typing import Any
from uuid import UUID

from sqlalchemy import BINARY, BindParameter, ColumnElement, String, TypeDecorator
from sqlalchemy.dialects import mysql
from sqlalchemy.engine import Dialect
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.compiler import SQLCompiler
from sqlalchemy.sql.functions import FunctionElement
from sqlalchemy.types import TypeEngine


class BinaryUuid(TypeDecorator[UUID]):
    """A UUID stored as 16 bytes. MariaDB's native UUID type rejects some values."""

    impl = BINARY(16)
    cache_ok = True

    def process_bind_param(self, value: UUID | None, dialect: Dialect) -> bytes | None:
        """Convert a UUID to its bytes."""
        return None if value is None else value.bytes

    def process_result_value(
        self, value: bytes | None, dialect: Dialect
    ) -> UUID | None:
        """Convert the stored bytes to a UUID."""
        return None if value is None else UUID(bytes=value)


class BinaryText(TypeDecorator[str]):
    """A string compared byte by byte. The collation depends on the server.

    Values are sent in hexadecimal. A connection with a narrower character set would
    replace characters with "?", and different keys would become equal.
    """

    impl = String
    cache_ok = True

    def __init__(
        self, length: int, charset: str, mysql_collation: str, mariadb_collation: str
    ) -> None:
        """Take a collation for each server, because their names differ."""
        super().__init__(length)
        self.length = length
        self.charset = charset
        self.mysql_collation = mysql_collation
        self.mariadb_collation = mariadb_collation

    def __repr__(self) -> str:
        """Return the call that Alembic's autogenerate writes into a revision."""
        collations = (self.mysql_collation, self.mariadb_collation)
        return f"{type(self).__name__}{(self.length, self.charset, *collations)}"

    def load_dialect_impl(self, dialect: Dialect) -> TypeEngine[str]:
        """Return a VARCHAR with the server's binary collation."""
        on_mariadb = getattr(dialect, "is_mariadb", False)
        collation = self.mariadb_collation if on_mariadb else self.mysql_collation
        # SQLAlchemy 2.0.40 does not annotate the constructor.
        varchar: Callable[..., TypeEngine[str]] = mysql.VARCHAR
        return varchar(self.length, charset=self.charset, collation=collation)

    def bind_expression(self, bindparam: BindParameter[str]) -> ColumnElement[str]:
        """Make the server decode the hexadecimal parameter."""
        if bindparam.expanding or bindparam.literal_execute:
            # SQLAlchemy would also wrap its SQL for an empty list in UNHEX, and IN
            # would then match almost every row. Each literal has its own UNHEX.
            return bindparam.render_literal_execute()
        return _Unhex(bindparam)

    def process_bind_param(self, value: str | None, dialect: Dialect) -> str | None:
        """Encode a string in hexadecimal."""
        return None if value is None else value.encode().hex()

    def literal_processor(self, dialect: Dialect) -> Callable[..., str]:
        """Return the function that writes a string as a SQL literal."""

        def to_literal(value: str) -> str:
            return f"UNHEX('{self.process_bind_param(value, dialect)}')"

        return to_literal


class _Unhex(FunctionElement[str]):
    """Decodes a parameter of the type BinaryText."""

    inherit_cache = True

    def to_sql(self, compiler: SQLCompiler, **options: Any) -> str:
        """Render the call, unless the value becomes a literal, which includes it."""
        value = compiler.process(self.clauses, **options)
        is_literal = options.get("literal_binds") or options.get("literal_execute")
        return value if is_literal else f"UNHEX({value})"


compiles(_Unhex)(_Unhex.to_sql)
