"""The extra columns and tables that consumer options require."""

from inboxgen.model import CLAIM_FIELDS, KeyType, Kind
from inboxgen.spec import shape

# Type and server default of each optional column, in table order.
COLUMNS = {
    "fingerprint": (KeyType(Kind.WORD, 80), ""),
    "result": (KeyType(Kind.TEXT), ""),
    # Rows inserted by code that does not use leases must count as completed.
    "state": (KeyType(Kind.WORD, 12), "done"),
    "token": (KeyType(Kind.WORD, 32), ""),
    "leased_until": (KeyType(Kind.INSTANT), ""),
    "attempt": (KeyType(Kind.BIGINT), ""),
    # The operator's reason for parking or releasing the message.
    "reason": (KeyType(Kind.STRING, 400), ""),
}


def required_columns(spec: shape.Spec) -> tuple[str, ...]:
    """Return the names of the optional columns that at least one consumer requires."""
    consumers = spec.consumers.values() if isinstance(spec.consumers, dict) else ()
    required = set()
    for consumer in consumers:
        if consumer.fingerprint:
            required.add("fingerprint")
        if consumer.result:
            required.add("result")
        if consumer.effect == "external":
            required.update(CLAIM_FIELDS)
    return tuple(name for name in COLUMNS if name in required)


def ignores_older(spec: shape.Spec) -> bool:
    """Return whether any consumer uses `ignore_older`."""
    return isinstance(spec.consumers, dict) and any(consumer.ignore_older for consumer in spec.consumers.values())
