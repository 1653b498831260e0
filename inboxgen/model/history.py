"""The names and values that earlier versions of a spec have left in the database, as recorded in the lock file."""

from collections.abc import Collection
from dataclasses import dataclass


@dataclass(frozen=True, slots=True, order=True)
class VersionSource:
    """The message fields that one generation of a consumer's entity versions was read from."""

    consumer: str
    generation: int
    entities: tuple[str, ...]
    version: str
    is_datetime: bool = False


@dataclass(frozen=True, slots=True, order=True)
class KeptName:
    """The name that an earlier release gave a consumer on its broker."""

    broker: str
    stored_name: str
    name: str


@dataclass(frozen=True, slots=True)
class ReplacedKey:
    """A former unique key of the marker table, and a revision that adds its successor or drops it."""

    name: str
    columns: tuple[str, ...]
    revision: str


@dataclass(frozen=True, slots=True)
class RetypedColumn:
    """A key column, and a revision that changes its type."""

    column: str
    revision: str


@dataclass(frozen=True, slots=True)
class History:
    """The names and values that stored rows may still use, although the spec no longer has them.

    Attributes:
        consumers: The stored names of removed consumers.
        renames: The (old, new) names of renamed key fields.
        backfills: The (field, value) pairs of added key fields, oldest first.
        epochs: The earlier values of `broker.epoch`.
        versions: The earlier `ignore_older` settings that may still have rows in the version table.
        broker_names: The names that consumers keep instead of the default, because a new group would reread the stream.
        replaced_keys: The unique keys that a database has if it lacks revisions, oldest first.
        retyped_columns: The key columns that have another type in such a database, oldest first.
    """

    consumers: tuple[str, ...] = ()
    renames: tuple[tuple[str, str], ...] = ()
    backfills: tuple[tuple[str, str], ...] = ()
    epochs: tuple[str, ...] = ()
    versions: tuple[VersionSource, ...] = ()
    broker_names: tuple[KeptName, ...] = ()
    replaced_keys: tuple[ReplacedKey, ...] = ()
    retyped_columns: tuple[RetypedColumn, ...] = ()

    def current_name(self, field: str, current_fields: Collection[str]) -> str | None:
        """Follow the renames of a key field to one of `current_fields`. Return None if the field was removed."""
        remaining = dict(self.renames)
        while field not in current_fields:
            if field not in remaining:
                return None
            field = remaining.pop(field)
        return field


NO_HISTORY = History()
