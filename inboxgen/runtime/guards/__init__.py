"""Prevent a marker and its effect from being committed separately."""


# Dead letters store this class's name, and releases match ".guards.AtomicityError".
class AtomicityError(Exception):
    """The marker and the effect cannot be committed together. Do not acknowledge.

    If `misconfigured` is true, the session, engine or table was rejected before the
    handler ran. Redeliver the message later, and do not count it as a failure.
    """

    def __init__(self, *args: object, misconfigured: bool = False) -> None:
        super().__init__(*args)
        self.misconfigured = misconfigured
