"""The context of `package/versions.py.j2`."""

from dataclasses import dataclass
from hashlib import sha256

from inboxgen.model import ENTITY_TYPE, FIELD_TYPES, Dialect, Inbox


def version_rows_name(stored_name: str, generation: int) -> str:
    """Return the value of the version table's consumer column. It is stored, so this format must not change."""
    if generation == 1:
        return stored_name
    name = f"{stored_name} generation {generation}"
    return name if len(name) <= ENTITY_TYPE.length else sha256(name.encode()).hexdigest()


@dataclass(frozen=True)
class VersionsContext:
    """The entities of the consumers that have `ignore_older`."""

    inbox: Inbox

    @property
    def entity_types(self) -> list[str]:
        """The Python types of the fields that identify an entity."""
        types = {
            FIELD_TYPES[field.kind].class_name
            for consumer in self.inbox.consumers
            if consumer.ignore_older
            for field in consumer.shared_fields
            if field.name in consumer.ignore_older.entities
        }
        return sorted(types)

    @property
    def enabled_rules(self) -> list[str]:
        """The arguments of `VersionRules` that are true."""
        settings = [consumer.ignore_older for consumer in self.inbox.consumers if consumer.ignore_older]
        rules = {
            "composite_entities": any(len(fields.entities) > 1 for fields in settings),
            "timestamps": any(consumer.orders_by_time for consumer in self.inbox.consumers),
            "mssql": Dialect.MSSQL in self.inbox.dialects,
            "pymssql": "pymssql" in self.inbox.drivers,
        }
        return [name for name, is_enabled in rules.items() if is_enabled]
