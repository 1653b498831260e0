"""The context of `package/dead_letters.py.j2`."""

from dataclasses import dataclass
from typing import NamedTuple

from inboxgen.model import KEY_KINDS, Kind
from inboxgen.targets.package.deliveries import DispatchContext
from inboxgen.targets.package.key import KeyContext
from inboxgen.targets.rendering.render import python_literal


class KeyPart(NamedTuple):
    """A field of `MessageKey`, with the Python expressions that convert it to and from JSON."""

    field: str
    to_json: str
    from_json: str


@dataclass(frozen=True)
class DeadLettersContext(DispatchContext):
    """How this spec's keys are stored, and which deliveries share a dead letter."""

    @property
    def key_parts(self) -> list[KeyPart]:
        """The fields that a dead letter stores in `message_key`."""
        parts = []
        for column in self.inbox.key:
            kind = KEY_KINDS[column.type.kind]
            to_json = kind.to_json.format(f"key.{column.field}")
            from_json = kind.from_json.format(f'parts["{column.field}"]')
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
    def fallback_field(self) -> str | None:
        """The field that stores the Kafka position when the message has no id."""
        return KeyContext(self.inbox).fallback_field

    @property
    def fallback_column(self) -> str | None:
        """The marker's column for `fallback_field`."""
        return next((column.column for column in self.inbox.key if column.field == self.fallback_field), None)

    @property
    def identities(self) -> str:
        """The expression for the object that computes identities, or empty for the default one."""
        arguments = []
        if self.holds_items:
            arguments.append(f"substitute_key={self._substitute_key()}")
        if self.body_counter:
            arguments.append(f"counter=BodyCounter({python_literal(self.body_counter)})")
        if self.decoding.indexes_items:
            return f"ItemIdentities({', '.join(arguments)})"
        return f"Identities({', '.join(arguments)})" if arguments else ""

    def _substitute_key(self) -> str:
        if not self.decoding.runs_decoder_first:
            return "ByPaths(Paths(FORMAT))"
        if self.decoding.indexes_items:
            return "ByStableHeaders(Paths(FORMAT), part_headers=(ITEM_HEADER, UNREAD_HEADER))"
        return "ByStableHeaders(Paths(FORMAT))"

    @property
    def fingerprinted(self) -> tuple[str, ...]:
        """The stored names of the consumers that compare fingerprints."""
        return tuple(consumer.stored_name for consumer in self.inbox.consumers if consumer.fingerprint)


def _backfill_to_json(kind: Kind, value: str) -> object:
    if kind is Kind.BYTES:
        return value.encode().hex()
    return int(value) if kind is Kind.BIGINT else value
