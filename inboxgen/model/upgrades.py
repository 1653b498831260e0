"""What newer inboxgen releases change for existing trees: additions to the schema, and changed behavior.

The keys of both registries are stored in lock files. Append new entries, and never edit or remove a released one.
"""

from __future__ import annotations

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
    "tenant_idempotency_keys": KeepLegacy.UNTIL_SETTLED,
    # Existing fingerprints include a reference's `sha256` as the producer wrote it.
    "lowercase_digests": KeepLegacy.FOREVER,
    # The consumers that exist at the upgrade keep their names, in `History.broker_names`. Later ones get the default.
    "broker_names": KeepLegacy.FOREVER,
    # A record that is older than the retention period and has no marker is applied with a warning.
    "dead_letter_old_records": KeepLegacy.FOREVER,
    # The worker still starts with an auto-delete queue, a `headers_only` NATS consumer, Kafka offsets that an
    # earlier release left uncommitted, or one Kafka group for several topics.
    "broker_checks": KeepLegacy.FOREVER,
    # Kafka's `max.poll.interval.ms` defaults to a day, because existing handlers may rely on it.
    "kafka_poll_interval": KeepLegacy.FOREVER,
    # Without `producer`, the field `data` of a Redis entry is the body that existing handlers expect.
    "redis_data_field": KeepLegacy.FOREVER,
    # A `lock_duration` above the broker's maximum gets a note instead of E354.
    "lock_duration_limits": KeepLegacy.FOREVER,
    # Existing markers hold the `ce-id` and `ce-source` headers of HTTP and NATS without percent-decoding.
    "decoded_event_ids": KeepLegacy.FOREVER,
    # Without `producer`, a decimal(P, S) field accepts any finite number.
    "decimal_ranges": KeepLegacy.FOREVER,
    # Without `app`, a handler's uncommitted writes in another session are only logged.
    "other_sessions": KeepLegacy.FOREVER,
    # Without `producer` or `limits.body`, a FastAPI webhook accepts a body of any size.
    "webhook_body_limit": KeepLegacy.FOREVER,
    # Existing tables keep their comment, because `alembic check` compares it with the model's.
    "plain_table_comment": KeepLegacy.FOREVER,
    # Downgrade scripts stay next to their upgrade scripts, where existing deployment scripts look for them.
    "downgrade_folder": KeepLegacy.FOREVER,
    # Existing programs may import the submodules of `errors`, and `CommandError` or `Refusal` from `operations`.
    "undocumented_aliases": KeepLegacy.FOREVER,
    # After `begin()`, existing programs may make their only commit inside a `service_session` block.
    "outer_commit": KeepLegacy.FOREVER,
}
"""Templates choose between the two behaviors with `inbox.keeps_legacy(name)`."""

BEHAVIOR_ERRORS: dict[str, str] = {"lock_duration_limits": "E354"}
"""The behavior changes that reject a spec which earlier releases accepted. An existing tree gets a note instead."""

BEHAVIOR_TABLES: dict[str, TableRole] = {"tenant_idempotency_keys": TableRole.CLAIMS}
"""The behavior changes that concern one table. A tree without that table has no legacy behavior to keep."""

BEHAVIOR_BROKERS: dict[str, tuple[str, ...]] = {"webhook_body_limit": ("webhook",)}
"""The behavior changes that concern some brokers. A tree that moves to one of them later gets the new behavior."""
