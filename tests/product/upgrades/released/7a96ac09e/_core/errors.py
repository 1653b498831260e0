"""The exceptions that the runtime raises. Those that handlers raise are generated."""

from .guards import AtomicityError as AtomicityError


class RefusedWithoutMarker(Exception):
    """The claim was rejected, but no marker exists. Do not acknowledge the message."""
