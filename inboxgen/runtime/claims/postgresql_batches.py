"""Claims a batch on PostgreSQL with one INSERT."""

from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from .batches import Keys
from .caller_claim import claimed_keys, record_claims
from .claim import send_pending_savepoint
from .errors import RefusedWithoutMarker
from .event_loop import blocked_task
from .hold import Hold
from .inbox import Inbox, Key
from .postgresql import HAS_STANDBY, WRITE_WAL, PostgreSQL
from .postgresql_arrays import insert_arrays, unnest


class ArrayClaims:
    """The statements of one inbox."""

    def __init__(self, inbox: Inbox) -> None:
        self._inbox = inbox
        table, database = inbox.table, inbox.backends["postgresql"].database
        assert isinstance(database, PostgreSQL)
        key = {column.name: column for column in inbox.unique_key[:-1]}
        self._names = [*key]
        extra = {n: table.c[n] for n in (inbox.extra.names if inbox.extra else ())}
        insert = insert_arrays(inbox, key | extra, inbox.consumer)
        self.insert = insert.returning(*key.values())

        keys = unnest(key)
        consumer = sa.bindparam(inbox.consumer, type_=sa.String)
        matches = [column == keys.c[name] for name, column in key.items()]
        matches.append(table.c[inbox.consumer] == consumer)
        matches += [
            database.same_text(column, keys.c[name])
            for name, column in key.items()
            if column.type.python_type is str
        ]
        proof = database.prove(table, matches, keys).add_columns(HAS_STANDBY)
        self.find = proof.order_by(keys.c.ordinality)

    def __call__(
        self, session: Session, hold: Hold, consumer: str, keys: Keys
    ) -> tuple[set[Key], list[Key]] | None:
        """Return the new keys, and those that only a single claim can decide."""
        connection = hold.connection
        # Only a single claim detects a wait that would freeze an event loop.
        if not keys or blocked_task(connection):
            return None
        if "postgresql" not in hold.database.names:
            return None
        send_pending_savepoint(self._inbox, session, connection)
        inserted = self._insert(hold, consumer, keys)
        if inserted is None:  # Without its cursor, the hold needs each marker's id.
            return None
        rejected = keys.copy()
        try:
            new = {rejected.pop(tuple(row)) for row in inserted}
        except KeyError:
            hold.discard("a trigger or the column's type has changed a key")
        if new:
            record_claims(self._inbox, session, hold, consumer, new)
        return new, (
            self._unproven(session, hold, consumer, rejected) if rejected else []
        )

    def _insert(self, hold: Hold, consumer: str, keys: Keys) -> Sequence[Any] | None:
        """Insert the markers in this order, and return the rows of the new ones."""
        arrays = self._arrays(consumer, keys)
        if extra := self._inbox.extra:
            rows = extra.values(hold.connection, keys.values())
            arrays |= {name: [row[name] for row in rows] for name in extra.names}
        result = hold.claim_many(self.insert, arrays)
        if result is None:
            return None
        # A new marker that is missing from the result would pass for a duplicate's.
        cursor: Any = result.cursor
        columns = cursor.description if result.returns_rows else ()
        if [column[0] for column in columns] != self._names:
            hold.discard("a listener has reused the claim's cursor")
        return result.all()

    def _unproven(
        self, session: Session, hold: Hold, consumer: str, keys: Keys
    ) -> list[Key]:
        """Return the rare keys that follow a purge, a trigger or a second claim."""
        rows = hold.connection.execute(self.find, self._arrays(consumer, keys)).all()
        claimed = claimed_keys(session, consumer)
        unproven: list[Key] = []
        for key, (is_proven, _) in zip(keys.values(), rows, strict=True):
            if is_proven is False:  # None means that there is no marker.
                hold.fail(f"{key}: a trigger may have written the marker")
                raise RefusedWithoutMarker(hold.failure)
            if is_proven is None or key in claimed:
                unproven.append(key)
        _, has_standby = rows[0]
        if has_standby:
            hold.connection.execute(WRITE_WAL)
        return unproven

    def _arrays(self, consumer: str, keys: Keys) -> dict[str, object]:
        columns = map(list, zip(*keys, strict=True))
        arrays: dict[str, object] = dict(zip(self._names, columns, strict=True))
        return {**arrays, self._inbox.consumer: consumer}
