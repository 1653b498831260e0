"""The statements that claim and look up several markers at once."""

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Any

import sqlalchemy as sa

from ..claims.database import Database, KeyParameter
from ..claims.hold import hold_on
from ..claims.postgresql_arrays import array_parameter, insert_arrays
from ..claims.rows import CONSUMER, MarkerRows, Row
from ..inbox.definition import InboxDefinition

# SET NOCOUNT hides the row count, so SQL Server itself raises an error.
_CHECK_ROW_COUNT = (
    ";\nIF @@ROWCOUNT <> {} THROW 50002, 'not every marker was inserted', 1"
)
# Returns 0 on SQL Server if a handler has ended the transaction.
STILL_OPEN = "SELECT @@TRANCOUNT"


class BatchStatements:
    """The batch statements of one inbox.

    `fingerprints` is true if any consumer that accepts batches compares fingerprints.
    `distributed` is true if Citus distributes the table.

    On PostgreSQL, each column's values are one array, so that one statement serves any
    number of markers. Other databases have a parameter for each value. So does Citus,
    which would pass the rows of an INSERT ... SELECT through temporary files.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        *,
        fingerprints: bool = False,
        distributed: bool = False,
    ) -> None:
        self.inbox = inbox
        self.fingerprints = fingerprints
        self._distributed = distributed
        self.rows = MarkerRows(inbox, inbox.fingerprint if fingerprints else None)
        self.key_columns = self.rows.key_columns
        self._claims: dict[tuple[Database, int], sa.Insert] = {}
        self.lookups = {
            database: self._lookup(database) for database in inbox.databases
        }

    def uses_arrays(self, database: Database) -> bool:
        """Return whether the statements on `database` take an array for each column."""
        return "postgresql" in database.names and not self._distributed

    def claim_all(
        self, connection: sa.Connection, consumer: str, rows: Sequence[Row]
    ) -> bool:
        """Insert the markers of these messages. Return False unless all are new."""
        database = self.inbox.backend(connection.dialect).database
        if self.uses_arrays(database):
            arrays = self._by_column(consumer, rows)
            return len(connection.execute(self.array_claim, arrays).all()) == len(rows)
        hold = hold_on(self.inbox, connection)
        checks_itself = connection.dialect.name == "mssql"
        for block in self._blocks(rows):
            parameters = self.rows.parameters(consumer, block)
            claim = self.claim(database, len(block))
            if checks_itself:
                connection.execute(claim, parameters)
            elif hold.count_rows(claim, parameters) != len(block):
                return False
        return True

    def find_all(
        self, database: Database, consumer: str, keys: Sequence[Row]
    ) -> Iterator[tuple[sa.Select[Any], dict[str, object]]]:
        """Yield the lookups for the markers of these messages, with their parameters.

        Without arrays, each key column is matched separately, so a composite key can
        match extra markers. The key's columns come first in a row.
        """
        blocks = [keys] if keys and self.uses_arrays(database) else self._blocks(keys)
        for block in blocks:
            yield self.lookups[database], self._by_column(consumer, block)

    @cached_property
    def array_claim(self) -> sa.Insert:
        """The INSERT for any number of markers. It returns a row for each new one.

        The row count is not enough. Citus can also manage a table that the spec does
        not distribute, and it counts the rows that ON CONFLICT skips in this statement.
        """
        columns = dict(zip(self.rows.names, self.rows.columns, strict=True))
        insert = insert_arrays(self.inbox, columns, CONSUMER)
        return insert.returning(sa.literal_column("1", sa.Integer))

    def claim(self, database: Database, count: int) -> sa.Insert:
        """Return the INSERT for `count` markers, with a parameter for each value."""
        if (database, count) not in self._claims:
            self._claims[database, count] = self._new_claim(database, count)
        return self._claims[database, count]

    def _new_claim(self, database: Database, count: int) -> sa.Insert:
        inbox = self.inbox
        if "mssql" in database.names:
            check = _CHECK_ROW_COUNT.format(count)
            return self.rows.insert(sa.insert(inbox.table), database, count, check)
        insert = database.insert(inbox.table, inbox.unique_key)
        return self.rows.insert(insert, database, count)

    def _by_column(self, consumer: str, rows: Sequence[Row]) -> dict[str, object]:
        """Return parameters with a list of values for each column of `rows`."""
        columns = map(list, zip(*rows, strict=True))
        values = dict(zip(self.rows.names, columns, strict=False))
        return {CONSUMER: consumer, **values}

    def _lookup(self, database: Database) -> sa.Select[Any]:
        columns = self.key_columns
        names = self.rows.names[: len(columns)]
        markers = self.inbox.select_markers(database, *columns)
        markers = markers.where(self.rows.consumer == sa.bindparam(CONSUMER))
        if not self.uses_arrays(database):
            for name, column in zip(names, columns, strict=True):
                values = KeyParameter(name, required=True, expanding=True)
                markers = markers.where(column.in_(values))
            return markers
        arrays = list(map(array_parameter, names, columns))
        if len(columns) == 1:
            return markers.where(columns[0] == sa.any_(arrays[0]))
        # With ANY for each column, the server would try every combination of values.
        keys = sa.func.unnest(*arrays).table_valued(*names).render_derived(name="batch")
        return markers.where(sa.tuple_(*columns).in_(sa.select(keys)))

    def _blocks(self, rows: Sequence[Row]) -> Iterator[Sequence[Row]]:
        """Split `rows` into power-of-two lengths, so that few statements exist."""
        while rows:
            length = _round_down(min(self.rows.max_rows, len(rows)))
            yield rows[:length]
            rows = rows[length:]


def _round_down(number: int) -> int:
    """Return the largest power of two that does not exceed `number`."""
    return 1 << (number.bit_length() - 1)
