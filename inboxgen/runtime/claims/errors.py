"""The exceptions that the core raises."""

NO_MARKER = (
    "the claim was rejected, but no marker exists. After a key change, the previous "
    "unique key does this until the contract migration drops it. Otherwise check the "
    "inbox table for a trigger, a rule, a lagging sequence, another unique key, or a "
    "collation that treats different ids as equal."
)


class AtomicityError(Exception):
    """The marker and the effect cannot be committed together. Do not acknowledge.

    If `misconfigured` is true, the session, engine or table was rejected before the
    handler ran. Redeliver the message later, and do not count it as a failure. Check
    that attribute first, because `classify` returns OTHER either way.
    """

    def __init__(self, *args: object, misconfigured: bool = False) -> None:
        super().__init__(*args)
        self.misconfigured = misconfigured


class RefusedWithoutMarker(Exception):
    """The claim was rejected, but no marker exists. Do not acknowledge the message."""
