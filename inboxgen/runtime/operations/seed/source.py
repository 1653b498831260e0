"""Reads the source table in pages."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

import sqlalchemy as sa

from ...support.dialects import dialect_name
from . import REQUIRE_ALL_ROWS

# A row's values in the `page_by` columns. It is empty at either end of the table.
Position = tuple[object, ...]


class Queries(NamedTuple):
    """The queries that read the source table on one database."""

    null_positions: str
    first_end: str
    next_end: str
    only_page: str
    first_page: str
    next_page: str
    last_page: str


@dataclass
class Source:
    """The table that is named in the spec's `seed`."""

    queries: Mapping[str, Queries]  # by `dialect.name`
    # With `schema: per-tenant`, the inbox table. The source is in the same schema.
    tenant_table: sa.Table | None = None

    def count_null_positions(self, connection: sa.Connection) -> int:
        """Count the rows that no page would include."""
        if dialect_name(connection.dialect) == "postgresql":
            connection.execute(sa.text(REQUIRE_ALL_ROWS))
        sql = self.queries[dialect_name(connection.dialect)].null_positions
        return int(self._execute(connection, sql, {}).scalar_one())

    def find_position(
        self, connection: sa.Connection, after: Position, rows: int
    ) -> Position:
        """Return the position that is `rows` rows past `after`."""
        queries = self.queries[dialect_name(connection.dialect)]
        sql = queries.next_end if after else queries.first_end
        parameters = _parameters("after", after) | {"skipped": rows - 1}
        return tuple(self._execute(connection, sql, parameters).first() or ())

    def read_page(
        self, connection: sa.Connection, after: Position, upto: Position
    ) -> Sequence[Sequence[Any]]:
        """Return whether each row is processed, its consumer, time and key values.

        A page is a range, so rows that share a position are never split or skipped.
        """
        queries = self.queries[dialect_name(connection.dialect)]
        if after:
            sql = queries.next_page if upto else queries.last_page
        else:
            sql = queries.first_page if upto else queries.only_page
        parameters = _parameters("after", after) | _parameters("upto", upto)
        return self._execute(connection, sql, parameters).all()

    def _execute(
        self, connection: sa.Connection, sql: str, parameters: dict[str, object]
    ) -> sa.Result[Any]:
        # SQLAlchemy does not apply schema_translate_map to textual SQL.
        table = self.tenant_table
        if table is not None and (schema := connection.schema_for_object(table)):
            select_list, _, source = sql.rpartition("\nFROM ")
            sql = f"{select_list}\nFROM {_quoted(connection, schema)}.{source}"
        return connection.execute(sa.text(sql), parameters)


def _parameters(prefix: str, position: Position) -> dict[str, object]:
    return {f"{prefix}_{number}": value for number, value in enumerate(position)}


def _quoted(connection: sa.Connection, name: str) -> str:
    """Quote an identifier for sa.text(), which escapes percent signs but not colons."""
    quoted = connection.dialect.identifier_preparer.quote_identifier(name)
    if quoted.count("%") > name.count("%"):
        quoted = quoted.replace("%%", "%")
    return quoted.replace(":", r"\:")
