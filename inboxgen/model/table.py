"""The inbox's tables, with every database name resolved."""

from dataclasses import dataclass
from enum import StrEnum
from typing import ClassVar

from inboxgen.model.choices import Uniqueness


class Kind(StrEnum):
    """A column's type. A key can use those in `KEY_KINDS`, and the others are for internal columns."""

    UUID = "uuid"
    STRING = "string"
    ASCII = "ascii"
    BYTES = "bytes"
    BIGINT = "bigint"
    DIGEST = "digest"
    WORD = "word"
    TEXT = "text"
    LONG_TEXT = "long text"
    LONG_ASCII = "long ascii"
    LONG_BYTES = "long bytes"
    INSTANT = "instant"
    UUID_TEXT = "uuid text"  # A string in Python, and readable in every database.


@dataclass(frozen=True, slots=True)
class KeyType:
    """A column type. `length` is in characters for string, ascii and word, in bytes for bytes, and otherwise 0."""

    kind: Kind
    length: int = 0

    def __str__(self) -> str:
        return f"{self.kind}({self.length})" if self.length else str(self.kind)


@dataclass(frozen=True, slots=True)
class KeyColumn:
    """A column of the message key.

    Attributes:
        field: The name in Python.
        column: The name in the database.
        default: A value that the spec provides, such as the epoch of a topic or stream.
        was: The field's previous name.
        backfill: The value for markers that were written before the column was added.
        fixed_length: Whether every value has exactly the length of the type.
    """

    field: str
    column: str
    type: KeyType
    default: str = ""
    was: str = ""
    backfill: str = ""
    fixed_length: bool = False


@dataclass(frozen=True, slots=True)
class OptionalColumn:
    """A column that only some features need. `field` is its name in Python, and `column` its name in the database.

    It is nullable unless it has a `default`. Either way, the previous release can insert rows without it.
    """

    field: str
    column: str
    type: KeyType
    default: str = ""


# The optional columns for external effects, in table order. They are added and dropped together.
CLAIM_FIELDS = ("state", "token", "leased_until", "attempt", "reason")


@dataclass(frozen=True, slots=True)
class DedupKey:
    """A unique key of the marker table. `columns` are in index order."""

    name: str
    uniqueness: Uniqueness
    columns: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Partitioning:
    """Hash partitioning on PostgreSQL. `column` is the database name of a key column."""

    column: str
    count: int


# Each Citus node generates ids from its own range of this size. The coordinator has the first range.
IDS_PER_NODE = 2**48


@dataclass(frozen=True, slots=True)
class Distribution:
    """Distribution on Citus. `column` is the database name of a key column, and `colocate_with` a user's table."""

    column: str
    colocate_with: str = ""


@dataclass(frozen=True, slots=True)
class Table:
    """The names of the marker table, its fixed columns and its keys.

    Attributes:
        schema: None for the connection's default schema.
        per_tenant: The schema is chosen per tenant, by search path or by `schema_translate_map={None: ...}`.
        was: The table's previous name.
        own_name: The name from the spec, set only while the table has a temporary name. During that time, this
            name belongs to a view with the old column names.
        optional: The columns that consumer options need.
        extra: The spec's `extra_columns`, sorted by name. No field has the name of a column in `optional`.
        avoided_names: Names that a schema upgrade did not use, because an earlier spec had taken them.
    """

    name: str
    id: str
    consumer: str
    received_at: str
    processed_at: str
    primary_key: str
    dedup_key: str
    schema: str | None = None
    per_tenant: bool = False
    was: str = ""
    own_name: str = ""
    optional: tuple[OptionalColumn, ...] = ()
    extra: tuple[OptionalColumn, ...] = ()
    avoided_names: tuple[str, ...] = ()
    partitioning: Partitioning | None = None
    distribution: Distribution | None = None

    @property
    def hash_column(self) -> str:
        """The column that selects a marker's partition or shard, or "" for an ordinary table."""
        layout = self.partitioning or self.distribution
        return layout.column if layout else ""


# The version table stores entity ids as strings, whatever the type of the message field.
ENTITY_TYPE = KeyType(Kind.STRING, 200)


@dataclass(frozen=True, slots=True)
class VersionTable:
    """The table of the latest version applied, per consumer and entity. Consumers need its `privileges`."""

    privileges: ClassVar[str] = "SELECT, INSERT, UPDATE"
    name: str
    consumer: str
    entity: str
    version: str
    applied_at: str
    primary_key: str


@dataclass(frozen=True, slots=True)
class LetterTable:
    """The dead-letter table. Each field from `id` on holds the database name of that column."""

    privileges: ClassVar[str] = "SELECT, INSERT, UPDATE, DELETE"
    name: str
    primary_key: str
    identity_key: str
    id: str = "id"
    consumer: str = "consumer"
    message_key: str = "message_key"
    state: str = "state"
    reason: str = "reason"
    attempts: str = "attempts"
    first_at: str = "first_at"
    last_at: str = "last_at"
    error_class: str = "error_class"
    error: str = "error"
    identity: str = "identity"
    headers: str = "headers"
    body: str = "body"


# The dead-letter columns, in table order. The message key is stored as one string, so that key changes do not affect
# this table and a message without a key can be stored too. The `identity` digest is the unique key.
LETTER_TYPES = {
    "id": KeyType(Kind.BIGINT),
    "consumer": KeyType(Kind.STRING, 200),
    "message_key": KeyType(Kind.TEXT),
    "state": KeyType(Kind.WORD, 12),
    "reason": KeyType(Kind.WORD, 12),
    "attempts": KeyType(Kind.BIGINT),
    "first_at": KeyType(Kind.INSTANT),
    "last_at": KeyType(Kind.INSTANT),
    "error_class": KeyType(Kind.STRING, 200),
    "error": KeyType(Kind.STRING, 4000),
    "identity": KeyType(Kind.DIGEST),
    "headers": KeyType(Kind.LONG_TEXT),
    "body": KeyType(Kind.LONG_BYTES),
}
OPTIONAL_IN_LETTERS = ("message_key", "error_class", "error")


@dataclass(frozen=True, slots=True)
class OutboxTable:
    """The table of published messages that the broker has not confirmed yet. Its column names are fixed."""

    privileges: ClassVar[str] = "INSERT"  # Only the relay reads the messages.
    id: ClassVar[str] = "seq"  # The generated primary key, as in the other tables.
    name: str
    primary_key: str
    index: str


# The outbox's columns after `seq`, in table order. The first five have the names that Debezium's event router expects.
OUTBOX_TYPES = {
    "id": KeyType(Kind.UUID_TEXT),
    "aggregatetype": KeyType(Kind.STRING, 255),
    "aggregateid": KeyType(Kind.STRING, 255),
    "type": KeyType(Kind.STRING, 255),
    "payload": KeyType(Kind.LONG_ASCII),
    "headers": KeyType(Kind.LONG_ASCII),
    "created_at": KeyType(Kind.INSTANT),
    "claimed_until": KeyType(Kind.INSTANT),
    "retry_at": KeyType(Kind.INSTANT),
    "failed": KeyType(Kind.BIGINT),
    "attempts": KeyType(Kind.BIGINT),
    "error": KeyType(Kind.STRING, 4000),
}
REQUIRED_IN_OUTBOX = ("id", "aggregatetype", "type", "payload", "created_at")

SideTable = VersionTable | LetterTable | OutboxTable
"""A table that an optional feature adds to the inbox. It is never renamed."""


@dataclass(frozen=True, slots=True)
class Leftover:
    """The parts of the previous schema that are kept for instances running the previous release.

    Attributes:
        key: The previous deduplication key.
        held: That key still exists in the database.
        defaults: Key columns that only one of the two releases writes. They default to their `backfill`.
        optional: Optional and extra columns that only the previous release uses.
        versions: The version table, if only the previous release uses it.
        letters: The dead-letter table, if only the previous release uses it.
        outbox: The outbox table, if only the previous release uses it.
    """

    key: DedupKey
    held: bool = False
    defaults: tuple[KeyColumn, ...] = ()
    optional: tuple[OptionalColumn, ...] = ()
    versions: VersionTable | None = None
    letters: LetterTable | None = None
    outbox: OutboxTable | None = None
