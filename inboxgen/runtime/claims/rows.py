"""Builds an INSERT of several markers, with a parameter for each value."""

from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa

from .database import Database
from .inbox import Inbox

# The values that differ between the markers of a batch: the key, any fingerprint, and
# any extra columns.
Row = tuple[Any, ...]

CONSUMER = "inbox__consumer"  # The name of a parameter.
# The limit of SQLite before 3.32. The next lowest is SQL Server's 2,100.
_MAX_PARAMETERS = 999
# Larger statements do not lower the cost per row.
_MAX_ROWS = 128


class MarkerRows:
    """The layout of a `Row`. `fingerprint` names that column, if a row has it."""

    def __init__(self, inbox: Inbox, fingerprint: str | None = None) -> None:
        self._inbox = inbox
        *self.key_columns, self.consumer = inbox.unique_key
        others = (fingerprint, *(inbox.extra.names if inbox.extra else ()))
        self.columns = self.key_columns + [inbox.table.c[n] for n in others if n]
        # The parameters are numbered, because text cannot refer to every column name.
        self.names = [f"inbox__value{n}" for n in range(len(self.columns))]
        # A driver with positional parameters gets the consumer again for each row.
        self.max_rows = min(_MAX_ROWS, _MAX_PARAMETERS // (len(self.columns) + 1))

    def insert(
        self, insert: sa.Insert, database: Database, count: int, suffix: str = ""
    ) -> sa.Insert:
        """Give `insert` a VALUES list for `count` markers, and then `suffix`.

        The list is text because SQLAlchemy does not cache a multi-row INSERT, and
        compiling one takes longer than executing it.
        """
        rows: list[str] = []
        binds = [sa.bindparam(CONSUMER, type_=self.consumer.type)]
        for index in range(count):
            names = [f"{name}_{index}" for name in self.names]
            for name, column in zip(names, self.columns, strict=True):
                binds.append(sa.bindparam(name, type_=column.type))
            row = [f":{name}" for name in names]
            row = self.with_shared(row, f":{CONSUMER}", database.clock, database.clock)
            rows.append(f"({', '.join(row)})")
        values = sa.text(f"VALUES {', '.join(rows)}{suffix}").bindparams(*binds)
        columns = self.inserted_columns()
        return insert.from_select(columns, values.columns(), include_defaults=False)

    def parameters(self, consumer: str, rows: Sequence[Row]) -> dict[str, object]:
        """Return the parameters for these rows, which may also be only their keys."""
        parameters: dict[str, object] = {CONSUMER: consumer}
        for index, row in enumerate(rows):
            for name, value in zip(self.names, row, strict=False):
                parameters[f"{name}_{index}"] = value
        return parameters

    def inserted_columns(self) -> list[str]:
        """Return the names of the INSERT's columns."""
        inbox = self._inbox
        names = [column.name for column in self.columns]
        return self.with_shared(
            names, inbox.consumer, inbox.received_at, inbox.processed_at
        )

    def with_shared(self, row: Sequence[Any], *shared: Any) -> list[Any]:
        """Insert what is the same for every marker after the key of `row`."""
        key_length = len(self.key_columns)
        return [*row[:key_length], *shared, *row[key_length:]]
