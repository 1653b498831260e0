"""Decides whether a message is too large for the dead-letter table."""

import sqlalchemy as sa

from .letter import Letter

# In bytes. PostgreSQL and SQLite accept no more than about this in one row.
_MAX_STATEMENT_SIZE = 1_000_000_000
_SMALL_STATEMENT_SIZE = 1_000_000  # below every default of max_allowed_packet
_STATEMENT_OVERHEAD = 32_000  # allows for the SQL and the error's text


def fits(connection: sa.Connection, letter: Letter) -> bool:
    """Return whether one statement can carry the message."""
    values = letter.content.values()
    length = sum(len(value) for value in values if isinstance(value, str | bytes))
    size = 2 * length + _STATEMENT_OVERHEAD  # a driver may escape every byte
    if size > _SMALL_STATEMENT_SIZE and connection.dialect.name in ("mysql", "mariadb"):
        # A larger packet ends the connection, which would look like an outage.
        limit: int = connection.exec_driver_sql(
            "SELECT @@max_allowed_packet"
        ).scalar_one()
        return size <= limit
    return size <= _MAX_STATEMENT_SIZE
