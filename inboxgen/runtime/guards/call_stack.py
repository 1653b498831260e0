"""Tells a handler's own statements from those of an inbox that the handler has called.

That inbox can have another copy of the runtime, or none, so the two share no state.
"""

import re
import sys
from collections.abc import Iterator
from inspect import currentframe
from types import FrameType
from typing import Any

# The modules that write, or that run a handler or a callback, in a copied or the
# installed runtime.
_WRITING_MODULE = re.compile(r"""(?x)
    (?: \._core | ^inboxgen[._]runtime ) \. (?: (?:aio|sync) \. )?
    (?: consume | transactions | caller | callbacks | maintenance | letters
      | features\.external | outbox\.relay ) \b""")
# Those of a standalone package, apart from its `__init__`.
_STANDALONE_MODULE = re.compile(r"\._(?:claim|delivery|guard|purge)$")


def is_in_called_inbox(watch: object) -> bool:
    """Return whether an inbox is running inside the handler that `watch` surrounds."""
    for frame in _frames():
        module = str(frame.f_globals.get("__name__"))
        if _WRITING_MODULE.search(module):
            # The function that has called the handler holds the watch in a variable.
            return not any(value is watch for value in frame.f_locals.values())
        package = _STANDALONE_MODULE.sub("", module)
        names = frame.f_globals
        if package != module and (imported := sys.modules.get(package)):
            names = vars(imported)
        if getattr(names.get("RefusedWithoutMarker"), "__module__", None) == package:
            return True  # a package without a runtime defines its own errors
    return False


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
