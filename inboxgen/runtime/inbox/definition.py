"""Everything that the runtime knows about one inbox. Generated code creates it."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Never, Protocol, TypeVar

import sqlalchemy as sa

from ..claims.database import Database
from ..claims.errors import RefusedWithoutMarker
from ..claims.inbox import Inbox
from ..claims.inbox import Key as Key
from ..claims.inbox import Model as Model
from ..claims.inbox import table_of as table_of
from .outcomes import Report

if TYPE_CHECKING:  # The generator imports this module, and the ORM is slow to load.
    from sqlalchemy.orm import Session

_R = TypeVar("_R")


class Aliased:
    """The base of a key that is claimed together with another spelling."""

    __slots__ = ()
    alias: Key


class Codec(Protocol[_R]):
    """Stores a handler's result in its marker."""

    def dump(self, result: _R) -> str:
        """Return the text to store. Raise for a result of the wrong type."""
        ...

    def load(self, inbox: "InboxDefinition", text: str | None) -> _R | None:
        """Return a stored result, or None if it is absent or unreadable."""
        ...


class MarkerStatement(NamedTuple):
    """A statement that inserts or updates a marker in place of the usual claim."""

    statement: Mapping[Database, sa.Insert | sa.Update]
    values: Mapping[str, object]


class LeaseReader(Protocol):
    """Reads the markers of a table that has the columns of external effects."""

    def columns(self, database: Database) -> Sequence[sa.ColumnElement[Any]]:
        """Return what a lookup must select for `read()`."""
        ...

    def read(self, marker: sa.RowMapping) -> Report[Never] | None:
        """Report a marker whose effect is not done. Return None for any other."""
        ...

    def is_released(self, marker: sa.RowMapping) -> bool:
        """Return whether the marker is a claim whose effect did not happen."""
        ...

    def complete_released(self, inbox: "InboxDefinition") -> MarkerStatement:
        """Return the step that takes over a claim whose effect did not happen."""
        ...


class Context(Protocol):
    """The application's context, in which every session must be used."""

    def ensure(self, sessions: object = None) -> Any:
        """Return a context manager, which is asynchronous with `api: async`."""
        ...

    def before_handler(self, session: "Session") -> None:
        """Keep a handler's session from committing without a tenant that it needs."""
        ...

    def for_worker(self, sessions: object) -> Any:
        """Return a new context that another thread can enter while this one waits."""
        ...


class InboxDefinition(Inbox):
    """An inbox with the features that need the runtime.

    Args:
        name: The name in the spec.
        fingerprint: The column of payload fingerprints, if consumers compare them.
        result: The column of results, if the table has it.
        leases: The reader of unfinished markers, if the table can have any.
        context: The application's context, if the spec names one.
        session_class: Returns the class that sessions must have, if there is one.
        renamed: The consumers' names in the spec by stored name, where they differ.
        core: The arguments of `Inbox`.
    """

    def __init__(
        self,
        name: str,
        *,
        fingerprint: str | None = None,
        result: str | None = None,
        leases: LeaseReader | None = None,
        context: Context | None = None,
        session_class: Callable[[], type[Any]] | None = None,
        renamed: Mapping[str, str] | None = None,
        **core: Any,
    ) -> None:
        self.name = name
        self.fingerprint = fingerprint
        self.result = result
        self.leases = leases
        self.context = context
        self.session_class = session_class
        self._renamed = renamed or {}
        super().__init__(**core)

        # Whether reading a marker can time out or deadlock.
        self.lookup_takes_locks = any(
            item.lookup_takes_locks for item in self.databases
        )
        # The deployment errors that have been logged since the last commit.
        self.logged_errors: set[str] = set()
        # The consumers whose commit in another session has been logged.
        self.warned_consumers: set[str] = set()
        self.claims = {item.database: item.claim for item in self.backends.values()}

    def name_in_spec(self, stored_name: str) -> str:
        """Return the name that a consumer has in the spec, and so in the log."""
        return self._renamed.get(stored_name, stored_name)

    def check_marker(self, row: sa.RowMapping, marker: Mapping[str, object]) -> None:
        """Raise for the claim of an external effect that is not done."""
        if self.leases and self.leases.read(row):
            raise RefusedWithoutMarker(
                f"{marker}: an external effect is unfinished. Resolve it with the "
                "release that has `effect: external`."
            )

    def select_markers(
        self, database: Database, *first_columns: sa.ColumnElement[Any]
    ) -> sa.Select[Any]:
        """Return a query for committed markers, with what read_marker() needs.

        `first_columns` replace the marker's id.
        """
        columns = list(first_columns or [self.table.c[self.id]])
        columns += [
            self.table.c[name] for name in (self.fingerprint, self.result) if name
        ]
        if self.leases:
            columns += self.leases.columns(database)
        return database.lookup(sa.select(*columns), self.table)
