"""Tells a handler's own statements from those of an inbox that the handler has called.

That inbox can have another copy of the runtime, or none, so the two share no state.
"""

import sys
from collections.abc import Iterator
from inspect import currentframe
from types import FrameType
from typing import Any

from ..support.own_modules import name_in_core

# The runtime's functions and classes through which an inbox writes, or runs a handler
# or a callback. `publish` is not among them, because its row is the handler's write.
WRITERS = frozenset(
    {
        "Block",
        "Callback",
        "Marking",
        "Relay",
        "Sweeper",
        "claim",
        "claim_and_work",
        "claim_batch",
        "consume",
        "in_transaction",
    }
)


def is_in_called_inbox(watch: object) -> bool:
    """Return whether an inbox is running inside the handler that `watch` surrounds."""
    for frame in _frames():
        if _is_writer(frame):
            # The function that has called the handler holds the watch in a variable.
            return not any(value is watch for value in frame.f_locals.values())
    return False


def _is_writer(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    if module.endswith("._purge"):  # A standalone package generates this module.
        return True
    top_level_name, _, _ = frame.f_code.co_qualname.partition(".")
    return top_level_name in WRITERS and name_in_core(module) is not None


def _frames() -> Iterator[FrameType]:
    """Yield the running frames, from the innermost one outward."""
    # With asyncio, SQLAlchemy runs in a greenlet, and its callers are in the parent.
    module: Any = sys.modules.get("greenlet")
    greenlet: Any = module.getcurrent() if module else None
    frame = currentframe()
    while frame is not None:
        yield frame
        frame = frame.f_back
        if frame is None and greenlet and greenlet.parent:
            greenlet = greenlet.parent
            frame = greenlet.gr_frame
