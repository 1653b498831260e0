"""How each broker names a consumer. Deployed groups have the default names, so their derivation must never change."""

import hashlib
from dataclasses import dataclass

_HASH_LENGTH = 8


@dataclass(frozen=True, slots=True)
class NameRule:
    """The names that a broker accepts for a consumer.

    Attributes:
        term: What the broker calls the named object.
        is_address: Producers send messages to the name.
        forbidden: The printable characters that the name cannot contain.
        max_bytes: The maximum length in UTF-8. The default is that of a string in the Kafka protocol.
    """

    term: str
    is_address: bool = False
    forbidden: str = ""
    max_bytes: int = 32767

    def problem(self, name: str) -> str:
        """Return why `name` is invalid, or an empty string if it is valid."""
        for character in name:
            if not self._allows(character):
                return f"it contains {character!a}"
        if name != name.strip():
            return "it starts or ends with a space"
        if len(name.encode()) > self.max_bytes:
            return f"it is longer than {self.max_bytes} bytes"
        return ""

    def default(self, inbox: str, stored_name: str) -> str:
        """Derive a valid name. If characters must be replaced or cut off, a hash keeps the name distinct."""
        name = f"{inbox}.{stored_name}" if self.is_address else f"{inbox}-{stored_name}"
        if not self.problem(name):
            return name
        cleaned = "".join(character if self._allows(character) else "_" for character in name)
        suffix = "-" + hashlib.sha256(name.encode()).hexdigest()[:_HASH_LENGTH]
        return cleaned.encode()[: self.max_bytes - len(suffix)].decode(errors="ignore") + suffix

    def _allows(self, character: str) -> bool:
        return character.isprintable() and character not in self.forbidden


NAME_RULES = {
    "kafka": NameRule("Kafka consumer group"),
    # NATS allows 255 bytes. The rest is left for the dead-letter stream, `<stream>-<name>-dead`.
    "nats": NameRule("NATS durable consumer", forbidden=" .*>/\\", max_bytes=200),
    "redis": NameRule("Redis consumer group"),
    "celery": NameRule("Celery task", is_address=True),
    "dramatiq": NameRule("Dramatiq actor", is_address=True),
}
"""The brokers that identify a consumer by name. On the others, each consumer has a queue or a route."""
