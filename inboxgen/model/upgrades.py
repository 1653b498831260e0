"""What newer inboxgen releases change for existing trees: additions to the schema, and changed behavior.

Lock files store the keys of both registries, so never rename one. A tree keeps a legacy behavior only if stored data
needs it. To delete one, add its key to `_RETIRED` in `repository/lock/file.py`.

Never edit or remove a released schema upgrade. The DDL, the models and the revisions are derived from its entry, and
`inbox.added_columns(table)` returns its columns' names. On the marker table, choose a name that no user would give to a
key column.

A behavior change needs a comment that names the stored data. Pass `inbox.keeps_legacy(name)` to the runtime as a
setting. `--settled` does not count in the run that first records the name, because that run's code is not deployed yet.
"""

from dataclasses import dataclass
from enum import Enum, auto

from inboxgen.model.table import KeyType, Kind


class TableRole(Enum):
    """The table that an addition belongs to. The addition exists only while the spec has that table."""

    MARKERS = auto()
    CLAIMS = auto()  # the marker table, while it has the columns for external effects
    DEAD_LETTERS = auto()
    VERSIONS = auto()


@dataclass(frozen=True, slots=True)
class AddedColumn:
    """A nullable column. Existing rows have NULL in it, and so do rows written by the previous release.

    `field` is the model's attribute. The attribute and the column get a numeric suffix if the spec uses their name.
    """

    table: TableRole
    field: str
    type: KeyType


@dataclass(frozen=True, slots=True)
class AddedIndex:
    """A non-unique index named `ix_<inbox>_<suffix>`, on any fields but those of the message key.

    `where` is a SQL condition with fields in braces, such as `{state} <> 'done'`. It makes the index partial on
    PostgreSQL and SQLite. The other databases index every row.
    """

    table: TableRole
    suffix: str
    fields: tuple[str, ...]
    where: str = ""


@dataclass(frozen=True, slots=True)
class SchemaUpgrade:
    """Additions that a new tree gets in its first revision, and an existing tree in an upgrade revision."""

    columns: tuple[AddedColumn, ...] = ()
    indexes: tuple[AddedIndex, ...] = ()
    table_comment: bool = False


class KeepLegacy(Enum):
    """How long a tree that predates a behavior change keeps the legacy behavior."""

    UNTIL_SETTLED = auto()  # until a later `inboxgen new --settled`
    FOREVER = auto()


# The tables that releases 0.1 and 0.2 created lack these.
SCHEMA_UPGRADES: dict[str, SchemaUpgrade] = {
    "table_comment": SchemaUpgrade(table_comment=True),
    "letter_details": SchemaUpgrade(
        columns=(
            AddedColumn(TableRole.DEAD_LETTERS, "key_columns", KeyType(Kind.LONG_TEXT)),
            AddedColumn(TableRole.DEAD_LETTERS, "fingerprint", KeyType(Kind.WORD, 80)),
            AddedColumn(TableRole.DEAD_LETTERS, "raw_headers", KeyType(Kind.LONG_TEXT)),
            AddedColumn(TableRole.DEAD_LETTERS, "body_size", KeyType(Kind.BIGINT)),
            AddedColumn(TableRole.DEAD_LETTERS, "retries", KeyType(Kind.BIGINT)),
        ),
    ),
    "claim_keys": SchemaUpgrade(
        columns=(AddedColumn(TableRole.CLAIMS, "claim_idempotency_key", KeyType(Kind.WORD, 32)),),
        indexes=(AddedIndex(TableRole.CLAIMS, "unfinished", ("state", "id"), where="{state} <> 'done'"),),
    ),
}

BEHAVIOR_CHANGES: dict[str, KeepLegacy] = {
    # Open claims have sent idempotency keys without the tenant, and their retries must send the same ones.
    "tenant_idempotency_keys": KeepLegacy.UNTIL_SETTLED,
    # Stored fingerprints include a reference's `sha256` as the producer wrote it.
    "lowercase_digests": KeepLegacy.FOREVER,
    # Kafka groups, NATS durables and Redis groups hold their positions under these names, and waiting tasks name their
    # consumer. `History.broker_names` lists them. A consumer that is added later gets the default.
    "broker_names": KeepLegacy.FOREVER,
    # One Kafka group can hold the committed offsets of several consumers, each for its own topic.
    "broker_checks": KeepLegacy.FOREVER,
    # Without `producer`, waiting Redis entries and their dead letters have the body in the field `data`.
    "redis_data_field": KeepLegacy.FOREVER,
    # Stored markers hold the `ce-id` and `ce-source` headers of HTTP and NATS without percent-decoding.
    "decoded_event_ids": KeepLegacy.FOREVER,
    # The database stores the table's comment, which `alembic check` compares with the model's.
    "plain_table_comment": KeepLegacy.FOREVER,
}
"""Templates choose between the two behaviors with `inbox.keeps_legacy(name)`."""

BEHAVIOR_TABLES: dict[str, TableRole] = {"tenant_idempotency_keys": TableRole.CLAIMS}
"""The behavior changes that concern one table. A tree without that table has no legacy behavior to keep."""
