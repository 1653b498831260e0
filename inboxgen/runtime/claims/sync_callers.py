"""Raises if sync code calls an async `consume_*`, whose coroutine would never run."""

from collections.abc import Callable
from functools import partial, update_wrapper
from typing import Any, TypeVar, cast

from sqlalchemy import Engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

_F = TypeVar("_F", bound=Callable[..., Any])
_SYNC = (sessionmaker, scoped_session, Session, Engine)


class _Checked(partial[Any]):
    """As a partial, it is still a coroutine function to code that inspects it."""

    def __call__(self, /, sessions: object, *args: Any, **options: Any) -> Any:
        if isinstance(sessions, _SYNC):
            raise TypeError(
                "`api: async` needs an AsyncSession or an async_sessionmaker, got "
                f"{sessions!r}. For sync code, write `api: sync` in the spec, and "
                "regenerate."
            )
        return self.func(sessions, *args, **options)

    def __reduce__(self) -> str:
        """Pickle it by its name, like a function."""
        function: Any = self.func
        return str(function.__qualname__)


def rejects_sync_sessions(consume: _F) -> _F:
    """Check the first argument at the call, and not only at the `await`."""
    return cast("_F", update_wrapper(_Checked(consume), consume))
