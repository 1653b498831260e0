"""Makes any value fit its extra column, so that it cannot fail a message."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import sqlalchemy as sa

# PostgreSQL rejects a character that either encoding lacks.
USES_UTF8 = (
    "SELECT current_setting('server_encoding') = 'UTF8' "
    "AND current_setting('client_encoding') = 'UTF8'"
)


class ExtraColumn(NamedTuple):
    """A column of the marker, and the field of the key that has its value."""

    field: str
    name: str
    max_length: int


class ExtraColumns:
    """The columns that a marker only stores."""

    def __init__(self, *columns: ExtraColumn) -> None:
        self._columns = columns
        self.names: Sequence[str] = [column.name for column in columns]

    def values(
        self, connection: sa.Connection, keys: Iterable[object]
    ) -> list[dict[str, str | None]]:
        """Return the values to store for each key, by column name."""
        rows = [
            {column: _as_text(key, column) for column in self._columns} for key in keys
        ]
        dialect = connection.dialect.name
        is_ascii = all(text.isascii() for row in rows for text in row.values() if text)
        encoding = "utf-8"
        if dialect == "postgresql" and not is_ascii:
            encoding = "utf-8" if connection.scalar(sa.text(USES_UTF8)) else "ascii"
        return [
            {
                column.name: text and _fit(text, column.max_length, encoding, dialect)
                for column, text in row.items()
            }
            for row in rows
        ]


def _as_text(key: object, column: ExtraColumn) -> str | None:
    value = getattr(key, column.field)
    if value is None:
        return None
    try:
        # For a member of a string enum, str() may return its name, not its value.
        return (value if isinstance(value, str) else str(value))[: column.max_length]
    except Exception:  # Python refuses to format an enormous integer, for example.
        return None


def _fit(text: str, max_length: int, encoding: str, dialect: str) -> str:
    """Escape NUL and what `encoding` lacks, such as a lone surrogate. Then truncate."""
    text = text.replace("\0", r"\x00").encode(encoding, "backslashreplace").decode()
    if dialect == "mssql":  # SQL Server counts UTF-16 code units.
        return text.encode("utf-16-le")[: 2 * max_length].decode("utf-16-le", "ignore")
    return text[:max_length]
