"""The names that depend on the spec's `api`. This module is not derived."""

from contextlib import AbstractContextManager, nullcontext
from typing import TypeVar, cast

from sqlalchemy.orm import Session

IS_ASYNC = False
# The start of the error for a session of another kind.
API_NEEDS = "`api: sync` needs a"
new_task_lock = nullcontext  # Sync code has no tasks.

_S = TypeVar("_S", bound=Session)


def as_context(session: _S) -> AbstractContextManager[_S]:
    """Return the session, whose `with` statement closes it."""
    return cast("AbstractContextManager[_S]", session)
