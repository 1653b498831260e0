"""The dead-letter table, and the statements for one of its rows."""

from collections.abc import Sequence
from datetime import datetime
from typing import Any, cast

import sqlalchemy as sa

from ..inbox.definition import InboxDefinition, Model
from .letter import Row
from .request_identities import ALL_REQUESTS
from .status import SHARED

# What a write needs to know about the existing row.
STATUS_FIELDS = (
    "attempts",
    "state",
    "reason",
    "retries",
    "error_class",
    "body_size",
    "headers",
    "raw_headers",
)

_Identity = bytes | sa.BindParameter[bytes]


class LetterTable:
    """The table of the generated model `DeadLetter`."""

    def __init__(self, inbox: InboxDefinition, model: Model) -> None:
        self.inbox = inbox
        self.table = cast("sa.Table", model.__table__)
        self.column = model.__mapper__.columns  # keyed by attribute name
        self.is_message: sa.ColumnElement[bool] = self.column.state != SHARED
        # The table is also the queue of a webhook's worker. See request_identities.py.
        identity, (first, last) = self.column.identity, ALL_REQUESTS
        self.is_outside_queue = (identity < first) | (identity > last)

    def now(self, connection: sa.Connection) -> sa.ColumnElement[datetime]:
        """Return the expression for the database's current time."""
        return self.inbox.backend(connection.dialect).database.now()

    def insert(self) -> sa.Insert:
        """Return an INSERT that does not read back the row's id."""
        return sa.insert(self.table).inline()

    def update(self, identity: _Identity) -> sa.Update:
        """Return an UPDATE of the row with this identity."""
        return sa.update(self.table).where(self.column.identity == identity)

    def touch(self, identity: _Identity, now: sa.ColumnElement[datetime]) -> sa.Update:
        """Return an UPDATE that records a delivery of the row's message."""
        return self.update(identity).values({self.column.last_at: now})

    def delete(self, identity: _Identity) -> sa.Delete:
        """Return a DELETE of the row with this identity."""
        return sa.delete(self.table).where(self.column.identity == identity)

    def lock_query(self, identity: _Identity, fields: Sequence[str]) -> sa.Select[Any]:
        """Return a SELECT that locks the row until the transaction ends."""
        query = sa.select(*(self.column[field] for field in fields))
        query = query.where(self.column.identity == identity).with_for_update()
        return query.with_hint(self.table, "WITH (UPDLOCK)", "mssql")

    def lock_row(
        self, connection: sa.Connection, identity: bytes, fields: Sequence[str]
    ) -> Row | None:
        """Lock the row with this identity and return its `fields`, if it exists."""
        row = connection.execute(self.lock_query(identity, fields)).first()
        return None if row is None else dict(zip(fields, row, strict=True))
