"""Changes to a generated package that several scenarios share."""

from tests.support.generated import Change

WRITES = "_core/dead_letters/writes_sync"
# The schedule decides who goes first, so the random pause after a write conflict would only cost time.
NO_PAUSE = Change(WRITES, "_MAX_WRITE_PAUSE = 0.05", "_MAX_WRITE_PAUSE = 0")
