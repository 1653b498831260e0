"""The exceptions that the runtime raises. Those that handlers raise are generated."""

from .guards import AtomicityError

__all__ = ["NO_MARKER", "AtomicityError", "RefusedWithoutMarker"]

NO_MARKER = (
    "the claim was rejected, but no marker exists. After a key change, the previous "
    "unique key does this until the contract migration drops it. Otherwise check the "
    "inbox table for a trigger, a rule, a lagging sequence, another unique key, or a "
    "collation that treats different ids as equal."
)


class RefusedWithoutMarker(Exception):
    """The claim was rejected, but no marker exists. Do not acknowledge the message."""
