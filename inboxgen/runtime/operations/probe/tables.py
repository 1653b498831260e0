"""What the spec says about the tables that are checked. No name here is quoted."""

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Table:
    """One of the inbox's tables."""

    name: str
    id: str = "id"  # If this is empty, the unique key is the primary key.
    key: Sequence[str] = ()  # The columns of the unique key. The outbox has none.
    key_name: str = ""
    key_is_index: bool = False  # Otherwise it is a constraint.
    inserted: Sequence[str] = ()  # The columns that the privilege check inserts into.


@dataclass(frozen=True, kw_only=True)
class TextKey:
    """A column whose collation decides which messages or entities are equal."""

    table: str
    column: str
    type: str  # In the database's SQL, with the collation.
    ignores_trailing_spaces: bool = False  # Whether even the right type does.
    changed_by: str = ""  # The last revision that changes the type, if any.


@dataclass(frozen=True, kw_only=True)
class FormerKey:
    """A unique key that the marker table has while a revision is pending."""

    name: str
    columns: Sequence[str]
    revision: str


@dataclass(frozen=True, kw_only=True)
class Tables:
    """The inbox's tables, in terms that are the same on every database."""

    schema: str | None = None
    markers: Table
    marker_columns: Sequence[str]  # An adopted table can have others too.
    marker_times: Sequence[str]  # The timestamps that a claim writes.
    updates_markers: bool = False
    state_column: str = ""  # It exists only for external effects.
    state_default: str = ""
    # After a key change, the previous key remains until the contract migration.
    has_previous_key: bool = False
    former_keys: Sequence[FormerKey] = ()  # Oldest first.
    is_adopted: bool = False
    dead_letters: Table | None = None
    versions: Table | None = None
    outbox: Table | None = None
    partitioned_by: str = ""
    distributed_by: str = ""
    colocate_with: Sequence[str] = ()  # The parts of a table's qualified name.
    id_limit: int | None = None  # With Citus, the coordinator's ids are below this.

    @property
    def all(self) -> list[Table]:
        """The marker table, followed by the others."""
        tables = (self.markers, self.dead_letters, self.versions, self.outbox)
        return [table for table in tables if table]

    @property
    def keyed(self) -> list[Table]:
        """The marker table, followed by the others that have a unique key."""
        return [table for table in self.all if table.key]
