"""Gives a delivery or a service sessions of its own, whatever their scope is.

A scope value does not identify a delivery. Deliveries can share one, such as the
request id None, and a new request can get that of an ended one, such as an address. So
each delivery and each service enters a `Redirection`, and one rule applies:

1. Code belongs to the innermost redirection whose context it has inherited.
2. Other code belongs to a redirection only in its *home*, the scope of its first
   session. It raises where that is a guess: in the home of two deliveries, or in
   another scope for which a redirection has a session of its own.
3. A *late task*, which outlives a standalone delivery, gets a private session in that
   delivery's scope, so that it cannot join the next delivery. The runtime's late tasks
   share the scope's session, because programs leave their commit to the request.
4. All remaining code gets the application's registry.

Outside a delivery's context, `remove()` is ignored unless that code has used the
delivery's session, because closing it would fail a message that shares the scope. Rule
2 does not apply to a standalone service whose outer session is not the scoped one. Each
use of the scoped session searches the running redirections, so many of them slow it.

The inboxes of a process share the objects in `vars(scoped)`, and read the public
attributes of each other's redirections, which can come from another release.
"""

import asyncio
import threading
from collections.abc import Generator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

from sqlalchemy.util import ScopedRegistry

from ..claims.errors import AtomicityError

_AMBIGUOUS = (
    "the scoped session cannot tell which delivery or service the running thread "
    "belongs to, because its scope is shared or nested. Start the thread with "
    "contextvars.copy_context().run, or give each delivery a scope of its own."
)
_NO_HOME = object()


class Redirection:
    """Gives a delivery the scope's session, or a new one if another delivery has it."""

    connection: object = None  # Only a service has one.
    # The registry of the tasks that outlive it, and the scope in which they use that.
    late_sessions: object = None
    first_scope: object = None

    def __init__(self, scoped: Any, *, is_whole_delivery: bool = False) -> None:
        self._shared = shared = scoped.__dict__
        entered = ContextVar[tuple[Any, ...]]("redirections", default=())
        self._entered = shared.setdefault("inboxgen_redirections", entered)
        self._switch = _install_switch(scoped, self._entered)
        # The delivery whose session the running code got last.
        last_used = ContextVar[object]("last_used", default=None)
        self._last_used = shared.setdefault("inboxgen_last_used", last_used)
        # For each scope, the redirection that uses the application's session in it.
        self._holders = shared.setdefault("inboxgen_scope_holders", {})
        self._own = ScopedRegistry[Any](scoped.session_factory, self._scope)
        self._home = _NO_HOME
        self.scopes: dict[object, Any] = self._own.registry  # Its own sessions.
        self.handed_out: set[object] = set()  # Also the application's sessions.
        self.is_open = True
        self._enclosing = self._inherited()
        # Otherwise, a delivery can enter several redirections in its thread or task.
        self.owner = None if is_whole_delivery else thread_and_task()
        last = self._enclosing[-1] if self._enclosing and self.owner else None
        self._parent = last if last and last.owner == self.owner else None
        self.delivery = self._parent.delivery if self._parent else object()

    def isolate_late_tasks(self) -> None:
        """Give the tasks that outlive it a private session in the current scope."""
        self.first_scope = self._scope()
        self.late_sessions = ScopedRegistry[Any](self._own.createfunc, self._scope)

    @contextmanager
    def entered(self) -> Generator[None, None, None]:
        """Redirect the running code, and the tasks that it starts."""
        previous = self._entered.get()  # A late task needs the ended ones too.
        self._entered.set((*self._enclosing, self))
        self._switch.services.append(self)
        try:
            yield
        finally:
            self._switch.services.remove(self)
            self.is_open = False
            # reset() fails if a framework exits in another context.
            self._entered.set(previous)
            for scope, holder in self._holders.copy().items():
                if holder is self:
                    self._holders.pop(scope, None)

    def applies(self) -> bool:
        """Return whether this redirection must answer the running code."""
        if inherited := self._inherited():
            return inherited[-1] is self
        # FastAPI runs a dependency and its route in different contexts, for example.
        return self._scope() == self._home or self._own.has()

    def __call__(self) -> Any:
        session = self._use()()
        self.handed_out.add(session)
        return session

    def set(self, session: Any) -> None:
        """Replace the scope's session."""
        self._use().set(session)
        self.handed_out.add(session)

    def has(self) -> Any:
        """Return whether the scope has a session that the running code may remove."""
        return self._may_remove() and self._registry().has()

    def clear(self) -> None:
        """Forget the scope and its session, if the running code may remove it."""
        if not self._may_remove():
            return
        scope = self._scope()
        self._registry().clear()
        if self._holders.get(scope) is self:
            del self._holders[scope]
        if self._home == scope and not self.connection:
            self._home = _NO_HOME  # A service's home lasts as long as its caller.

    def _may_remove(self) -> bool:
        """Distinguish the delivery's remove() from the cleanup after another one."""
        if self._inherited():
            return True
        if self._last_used.get() not in self._possible_deliveries():
            return False
        self._reject_guess()
        return True

    def _possible_deliveries(self) -> list[object]:
        """Return the deliveries that code without a context could belong to."""
        others = self._switch.services[:]
        return [other.delivery for other in others if other.applies()]

    def _reject_guess(self) -> None:
        is_shared = any(one is not self.delivery for one in self._possible_deliveries())
        if is_shared or self._scope() != self._home:
            raise AtomicityError(_AMBIGUOUS, misconfigured=True)

    def _use(self) -> Any:
        """Return the running code's registry, unless that would be a guess."""
        if not self._inherited():
            self._reject_guess()
        if self._home is _NO_HOME:
            self._home = self._scope()
        self._last_used.set(self.delivery)
        return self._registry()

    def _registry(self) -> Any:
        if self._parent:
            return self._parent
        scope = self._scope()
        if scope in self.scopes or self._holders.setdefault(scope, self) is not self:
            return self._own
        return self._switch.original

    def _scope(self) -> object:
        return getattr(self._switch.original, "scopefunc", threading.get_ident)()

    def _inherited(self) -> tuple[Any, ...]:
        """Return the open redirections of the running code, the outermost first."""
        return tuple(item for item in self._entered.get() if item.is_open)


class _RegistrySwitch:
    """Forwards to the redirection of the running code, or else to the application's."""

    def __init__(self, original: Any, entered: ContextVar[tuple[Any, ...]]) -> None:
        self.original = original
        self.entered = entered
        self.services: list[Any] = []  # The open redirections, the oldest first.

    def _current(self) -> Any:
        if late_sessions := self._late_sessions():
            return late_sessions
        for service in self.services[::-1]:  # a copy, as other threads change the list
            if service.applies():
                return service
        return self.original

    def _late_sessions(self) -> Any:
        """Return the registry of a task that has outlived a standalone delivery."""
        for redirection in reversed(self.entered.get()):
            if redirection.is_open:
                break
            sessions = getattr(redirection, "late_sessions", None)
            if sessions and sessions.scopefunc() == redirection.first_scope:
                return sessions
        return None

    def __call__(self) -> Any:
        return self._current()()

    def __getattr__(self, name: str) -> Any:
        is_scoped = name in ("has", "set", "clear")
        return getattr(self._current() if is_scoped else self.original, name)

    def __setattr__(self, name: str, value: object) -> None:
        # A test can replace these.
        is_forwarded = name in ("scopefunc", "createfunc")
        object.__setattr__(self.original if is_forwarded else self, name, value)

    def __delattr__(self, name: str) -> None:
        # mock.patch deletes an attribute before it restores it.
        object.__delattr__(self if name in vars(self) else self.original, name)


def _install_switch(
    scoped: Any, entered: ContextVar[tuple[Any, ...]]
) -> _RegistrySwitch:
    """Return the switch of a scoped session. It stays, as other threads may use it."""
    registry = scoped.registry
    # All threads, and all copies of this module, must get the same one.
    switch: _RegistrySwitch = scoped.__dict__.setdefault(
        "inboxgen_registry_switch", _RegistrySwitch(registry, entered)
    )
    if registry is not switch:
        switch.original = registry
        scoped.registry = switch
    return switch


def is_thread_local(scoped: Any) -> bool:
    """Return whether a scoped session has no `scopefunc`, and so no shared scope."""
    return not hasattr(scoped.registry, "scopefunc")


def thread_and_task() -> tuple[int, object]:
    """Identify the running thread, and its asyncio task if it has one."""
    try:
        return threading.get_ident(), asyncio.current_task()
    except RuntimeError:  # no event loop is running
        return threading.get_ident(), None
