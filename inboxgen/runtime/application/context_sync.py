# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Enter the application's context around each delivery and any other session."""

import sys
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from contextvars import ContextVar
from functools import cached_property, wraps
from inspect import signature
from logging import Logger
from typing import Any, Protocol, TypeVar, cast

from sqlalchemy.orm import Session

from ..claims.errors import AtomicityError
from ..services.job_state import tenant_check
from ..sessions.factories_sync import (
    as_scoped,
    given_session,
    never_suppressing,
    own_scope,
)
from ..support.imports import import_setting

if sys.version_info >= (3, 14):
    from annotationlib import Format

_F = TypeVar("_F", bound=Callable[..., Any])


class Watch(Protocol):
    """The interface of TenantWatch, whose module requires Flask."""

    def watching(self, session: Session | None) -> AbstractContextManager[None]:
        """Note the reads of `g`, and of the `info` of a session that exists already."""
        ...

    def before_handler(self, session: Session) -> None:
        """Check this session's commit."""
        ...


class FlaskContexts(Protocol):
    """The interface of FlaskApplication, whose module requires Flask."""

    def __call__(self) -> AbstractContextManager[object]:
        """Return a new context of the current application, or else the named one."""
        ...

    def is_in_request(self) -> bool:
        """Return whether the running code is in a request."""
        ...

    def has_context(self) -> bool:
        """Return whether the running code is in an application context."""
        ...

    def tenant_watch(self) -> Watch | None:
        """Return a watch for the next context, if a route or this job has a tenant."""
        ...

    def while_loading(self) -> AbstractContextManager[object] | None:
        """Return a new context if another thread could not load the application now."""
        ...


class ContextFunction:
    """The function at the MODULE:NAME path of `app.context`."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._has_warned = False

    @cached_property
    def _function(self) -> Callable[..., Any]:
        function: object = import_setting("app.context", self._path)
        if not callable(function):
            raise self._not_a_context(function)
        return function

    @cached_property
    def _parameters(self) -> set[str]:
        if sys.version_info >= (3, 14):
            # An unquoted annotation can name an import under TYPE_CHECKING. STRING
            # would fail for a computed one, such as `Field(**options)`.
            declared = signature(self._function, annotation_format=Format.FORWARDREF)
        else:
            declared = signature(self._function)
        return {"consumer", "key", "message"} & set(declared.parameters)

    def enter(self, stack: ExitStack, delivery: dict[str, object]) -> None:
        """Call the function with the arguments that it declares, and enter that."""
        manager = self._function(
            **{name: delivery.get(name) for name in self._parameters}
        )
        if hasattr(manager, "__enter__"):
            stack.enter_context(manager)
            return
        # A synchronous context manager suits either `api`.
        if not hasattr(manager, "__enter__"):
            raise self._not_a_context(manager)
        stack.enter_context(manager)

    def check_batch(self, consumer: str) -> None:
        """Raise AtomicityError if the context depends on a single message."""
        if self._parameters - {"consumer"}:
            raise AtomicityError(
                f"app.context {self._path} takes `key` or `message`, but the messages "
                f"in a batch of {consumer} share one context. Remove the parameter or "
                "`batch`.",
                misconfigured=True,
            )

    def check_dead_letters(self, log: Logger) -> None:
        """Warn once if a message's dead letter may be in another database."""
        if self._parameters - {"consumer"} and not self._has_warned:
            self._has_warned = True
            log.warning(
                "app.context %s takes `key` or `message`, but dead letters are stored "
                "without them. If it uses them to choose the database, a successful "
                "retry or replay leaves its dead letter behind. In that case, run one "
                "worker for each database.",
                self._path,
            )

    def _not_a_context(self, found: object) -> AtomicityError:
        return AtomicityError(
            f"app.context {self._path} must be a function that returns a context "
            f"manager, got {type(found).__name__}. Decorate a generator with "
            "@contextmanager.",
            misconfigured=True,
        )


class AppContext:
    """The context of `app.flask`, and inside it that of `app.context`."""

    def __init__(
        self,
        *,
        flask: FlaskContexts | None = None,
        function: str | None = None,
    ) -> None:
        self._flask = flask
        self._function = ContextFunction(function) if function else None
        self._is_entered = ContextVar("is_entered", default=False)
        self._watch = ContextVar[Watch | None]("watch", default=None)

    def ensure(self, sessions: object = None) -> AbstractContextManager[None]:
        """Enter the context, unless a delivery has already done so."""
        return nullcontext() if self._is_entered.get() else self._new(sessions)

    def before_handler(self, session: Session) -> None:
        """Keep a handler's session from committing without a tenant that it needs."""
        if watch := self._watch.get():
            watch.before_handler(session)

    def for_worker(self, sessions: object) -> AbstractContextManager[None]:
        """Return a new context that another thread can enter while this one waits."""
        # Pass on the current application only if necessary. A test's may use in-memory
        # SQLite, whose sessions share a connection: a rollback would undo its writes.
        return self._new(sessions, self._flask.while_loading() if self._flask else None)

    def for_delivery(self, consumer: str) -> Callable[[_F], _F]:
        """Return a decorator that enters the context for each call of `consume_*`."""

        def decorate(consume: _F) -> _F:
            @wraps(consume)
            def deliver(
                sessions: object,
                key: object,
                message: object,
                *args: object,
                **kwargs: object,
            ) -> Any:
                with self._new(sessions, consumer=consumer, key=key, message=message):
                    return consume(sessions, key, message, *args, **kwargs)

            return cast("_F", deliver)

        return decorate

    def for_batch(
        self, consumer: str, sessions: object = None
    ) -> AbstractContextManager[None]:
        """Enter a new context for a whole batch."""
        self.check_batch(consumer)
        return self._new(sessions, consumer=consumer)

    def check_batch(self, consumer: str) -> None:
        """Raise AtomicityError if the context depends on a single message."""
        if self._function:
            self._function.check_batch(consumer)

    def check_dead_letters(self, log: Logger) -> None:
        """Warn once if a message's dead letter may be in another database."""
        if self._function:
            self._function.check_dead_letters(log)

    @contextmanager
    def _new(
        self,
        sessions: object,
        flask_context: AbstractContextManager[object] | None = None,
        **delivery: object,
    ) -> Generator[None, None, None]:
        with never_suppressing(ExitStack()) as stack:
            # A request keeps its context, and so does the caller's own session. A job
            # does not, because its messages would share `g`.
            flask = None if isinstance(sessions, Session) else self._flask
            check: AbstractContextManager[None] = nullcontext()
            watch = None
            if flask and (flask_context or not flask.is_in_request()):
                if delivery and flask.has_context():
                    check = tenant_check(as_scoped(sessions))
                watch = flask.tenant_watch() if delivery else None
                stack.enter_context(flask_context or flask())
            # The function may use the scoped session, and remove it at the end.
            stack.enter_context(own_scope(sessions))
            if self._function:
                self._function.enter(stack, delivery)
            stack.enter_context(check)  # The function may have selected the tenant.
            if watch:
                scoped = given_session(sessions)
                stack.enter_context(watch.watching(scoped if scoped else None))
                stack.callback(self._watch.reset, self._watch.set(watch))
            was_entered = self._is_entered.get()
            try:
                self._is_entered.set(True)  # inside `try`: a signal handler can raise
                yield
            finally:
                self._is_entered.set(was_entered)
