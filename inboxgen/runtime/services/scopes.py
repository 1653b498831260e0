"""Redirects a scoped session for one thread or task, whatever its scope becomes."""

import asyncio
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from sqlalchemy.util import ScopedRegistry

# Tells apart the greenlets of a thread, and the requests that a pool's thread serves.
_entered: ContextVar[tuple[object, ...]] = ContextVar("services", default=())


class _ServiceRegistry(ScopedRegistry[Any]):
    """Holds a service's session for each scope, and passes new ones to `join`."""

    def __init__(self, scoped: Any, join: Callable[[Any], None]) -> None:
        scopefunc = getattr(scoped.registry, "scopefunc", threading.get_ident)
        super().__init__(scoped.session_factory, scopefunc)
        self._join = join
        self._first_scope = scopefunc()
        self._owner = _thread_and_task()

    def applies(self) -> bool:
        """Return whether the running code is part of the service."""
        if self in _entered.get() and self._owner == _thread_and_task():
            return True
        return bool(self.scopefunc() == self._first_scope)

    def __call__(self) -> Any:
        if not self.has():
            self.set(self.createfunc())
        return super().__call__()

    def set(self, obj: Any) -> None:
        self._join(obj)
        super().set(obj)


class _RegistrySwitch:
    """Forwards to the registry of the running service, or else to the application's."""

    def __init__(self, original: Any) -> None:
        self.original = original
        self.services: list[_ServiceRegistry] = []

    def _current(self) -> Any:
        for service in self.services[::-1]:  # a copy, as other threads change the list
            if service.applies():
                return service
        return self.original

    def __call__(self) -> Any:
        return self._current()()

    def __getattr__(self, name: str) -> Any:
        is_scoped = name in ("has", "set", "clear")
        return getattr(self._current() if is_scoped else self.original, name)


@contextmanager
def redirect(
    scoped: Any, first: object, join: Callable[[Any], None]
) -> Generator[None]:
    """Make `scoped` refer to `first`, and call `join` with each session it adopts."""
    service = _ServiceRegistry(scoped, join)
    service.set(first)
    switch = _install_switch(scoped)
    enclosing = _entered.get()
    _entered.set((*enclosing, service))
    switch.services.append(service)
    try:
        yield
    finally:
        switch.services.remove(service)
        _entered.set(enclosing)  # reset() fails if a framework exits in another context


def _install_switch(scoped: Any) -> _RegistrySwitch:
    """Return the switch of a scoped session. It stays, as other threads may use it."""
    registry = scoped.registry
    # All threads, and all copies of this module, must get the same one.
    switch: _RegistrySwitch = scoped.__dict__.setdefault(
        "inboxgen_registry_switch", _RegistrySwitch(registry)
    )
    if registry is not switch:
        switch.original = registry
        scoped.registry = switch
    return switch


def _thread_and_task() -> tuple[int, object]:
    try:
        return threading.get_ident(), asyncio.current_task()
    except RuntimeError:  # no event loop is running
        return threading.get_ident(), None
