# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Lets services that start together take turns, where all but one would fail.

A service starts with a flush of the outer session, and a second flush would raise.
`asyncio.gather` can hide that error, and the hold does not see it. So a service that
arrives during this flush waits until the earlier ones have ended. No other service
waits, because the first one may be waiting for it.
"""

from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any

from sqlalchemy.orm import Session

from ..claims.api_sync import new_task_lock

_TURN = "inboxgen_service_turn"  # On the outer session, during that flush.


@contextmanager
def in_turn(
    outer: Session, service: AbstractContextManager[Session]
) -> Generator[Session, None, None]:
    """Enter `service`, which is about to start on `outer`."""
    shared = vars(outer)
    turn: Any = shared.get(_TURN)
    is_first = turn is None and bool(outer.new or outer.dirty or outer.deleted)
    if is_first:
        turn = shared[_TURN] = new_task_lock()
    try:
        with turn or nullcontext(), service as inner:
            if is_first:
                del shared[_TURN]
            yield inner
    finally:
        if is_first and shared.get(_TURN) is turn:  # The flush has failed.
            del shared[_TURN]
