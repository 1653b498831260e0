"""The context of `package/dead_letters.py.j2` and of the modules that it uses to store a message."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from inboxgen.model import Kind
from inboxgen.targets.package.deliveries import DispatchContext
from inboxgen.targets.package.key import KeyContext

# The conversions for the key types that JSON lacks.
_TO_JSON = {Kind.UUID: "str({})", Kind.BYTES: "{}.hex()"}
_FROM_JSON = {Kind.UUID: "UUID({})", Kind.BYTES: "bytes.fromhex({})"}


class KeyPart(NamedTuple):
    """A field of `MessageKey`, with the Python expressions that convert it to and from JSON."""

    field: str
    to_json: str
    from_json: str


@dataclass(frozen=True)
class DeadLettersContext(DispatchContext):
    """The code for storing this spec's keys."""

    @property
    def key_parts(self) -> list[KeyPart]:
        """The fields that a dead letter stores in `message_key`."""
        parts = []
        for column in self.inbox.key:
            to_json = _TO_JSON.get(column.type.kind, "{}").format(f"key.{column.field}")
            from_json = _FROM_JSON.get(column.type.kind, "{}").format(f'parts["{column.field}"]')
            parts.append(KeyPart(column.field, to_json, from_json))
        if self.inbox.fallback:
            parts.append(KeyPart("coordinates", "asdict(key.coordinates)", 'KafkaCoordinates(**parts["coordinates"])'))
        return parts

    @property
    def key_fields(self) -> tuple[str, ...]:
        """The names of the key's fields."""
        return tuple(column.field for column in self.inbox.key)

    @property
    def key_backfills(self) -> dict[str, object]:
        """The JSON values for the fields that older dead letters lack."""
        backfills = self.inbox.key_backfills
        added = [column for column in self.inbox.key if column.field in backfills]
        return {column.field: _backfill_to_json(column.type.kind, backfills[column.field]) for column in added}

    @property
    def former_keys(self) -> tuple[tuple[str, ...], ...]:
        """The columns that the key had before each column was added, newest first."""
        columns = {column.field: column.column for column in self.inbox.key}
        keys = []
        for field in reversed(self.inbox.key_backfills):
            del columns[field]
            keys.append(tuple(columns.values()))
        return tuple(keys)

    @property
    def decodes_with_headers(self) -> bool:
        """Whether the same body can decode to different messages, depending on the headers."""
        return self.inbox.own_decoder or self.decoding.uses_paths

    @property
    def fallback_field(self) -> str | None:
        """The field that stores the Kafka position when the message has no id."""
        return KeyContext(self.inbox).fallback_field

    @property
    def fallback_column(self) -> str | None:
        """The marker's column for `fallback_field`."""
        return next((column.column for column in self.inbox.key if column.field == self.fallback_field), None)

    @property
    def has_former_identities(self) -> bool:
        """Whether inboxgen 0.3 gave some of this spec's dead letters other identities."""
        return self.holds_items or self.decoding.indexes_items or bool(self.body_counter)

    @property
    def fingerprinted(self) -> tuple[str, ...]:
        """The stored names of the consumers that compare fingerprints."""
        return tuple(consumer.stored_name for consumer in self.inbox.consumers if consumer.fingerprint)

    @property
    def handled_type(self) -> str:
        """The annotation of a consumer's return value. `Handled` is generic only if a consumer stores results."""
        return "Handled[_R]" if self.results else "Handled"


def _backfill_to_json(kind: Kind, value: str) -> object:
    if kind is Kind.BYTES:
        return value.encode().hex()
    return int(value) if kind is Kind.BIGINT else value
