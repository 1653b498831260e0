"""Everything that the runtime knows about one outbox. Generated code creates it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import sqlalchemy as sa

from ..claims.database import Database
from ..inbox.definition import InboxDefinition

DEFAULT_MAX_SIZE = 256 * 1024
# In characters. The table's columns have room for them.
MAX_KEY_LENGTH = 255
MAX_ERROR_LENGTH = 1000


class Route(NamedTuple):
    """How one class of messages is published."""

    # The message's name in the spec.
    type: str
    # Takes a message and its name, and returns the fields of its body.
    encode: Callable[[object, str], Mapping[str, object]]
    to: str
    # The attribute that orders the messages.
    key: str | None = None


@dataclass(frozen=True)
class Outbox:
    """An outbox: its table, and the messages that can be published."""

    inbox: InboxDefinition
    table: sa.Table
    routes: Mapping[type, Route]
    # The limit of a body, in bytes.
    max_size: int = DEFAULT_MAX_SIZE
    # If set, each message is a CloudEvent from this source.
    source: str | None = None

    @cached_property
    def inserts(self) -> Mapping[Database, sa.Insert]:
        """The statement that adds one row, for each database."""
        # inline() omits the implicit RETURNING clause: no caller needs `seq`.
        return {
            database: sa.insert(self.table).values(created_at=database.now()).inline()
            for database in self.inbox.databases
        }
