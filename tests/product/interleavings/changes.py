"""Changes to a generated package that several scenarios share."""

from tests.support.generated import Change

# The schedule decides who goes first, so the random pause after a write conflict would only cost time.
NO_PAUSE = Change("_core/dead_letters/writes_sync", "_MAX_WRITE_PAUSE = 0.05", "_MAX_WRITE_PAUSE = 0")
