"""Find the mistakes that would fail every message, before any message is received."""

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractAsyncContextManager, nullcontext
from dataclasses import dataclass, field
from inspect import iscoroutinefunction
from logging import Logger

from sqlalchemy import exc

from ..claims.classifier import Fault
from ..claims.database import MissingKey
from ..claims.errors import AtomicityError
from ..consume.transactions_async import transaction
from ..inbox.definition import InboxDefinition
from ..sessions.factories_async import Factory, ensure_context, unscoped
from ..sessions.flavor_async import IS_ASYNC, run_like_a_handler
from ..support.imports import import_setting, is_importing
from .named_sessions_async import session_error


@dataclass(frozen=True)
class Wiring:
    """The checks of an inbox's sessions and handlers.

    Attributes:
        handlers: The MODULE:NAME path of each consumer's handler.
        rejects_skeletons: Whether a handler that is not written yet is a mistake.
        further_checks: Any other check of a consumer, which takes its name.
        check_context: Logs a warning about a context that may be a mistake.
    """

    inbox: InboxDefinition
    handlers: Mapping[str, str]
    rejects_skeletons: bool = False
    further_checks: Mapping[str, Callable[[str], None]] = field(
        default_factory=dict[str, Callable[[str], None]]
    )
    check_context: Callable[[Logger], None] | None = None

    async def check(self, sessions: Factory, consumers: Iterable[str]) -> None:
        """Import the handlers, and begin and roll back a transaction.

        Raises AtomicityError for a mistake, or the driver's error if it cannot connect.
        """
        await self._check_sessions(sessions)
        await self.check_handlers(consumers)

    async def check_handlers(self, consumers: Iterable[str]) -> None:
        """Import the consumers' handlers. Raise AtomicityError if one is unusable."""
        async with ensure_context(self.inbox):
            if self.check_context:
                self.check_context(self.inbox.log)
            for consumer in consumers:
                self._check_handler(consumer)
                if check := self.further_checks.get(consumer):
                    check(consumer)

    async def import_handlers(self, consumers: Iterable[str]) -> None:
        """Check only the handlers themselves, and not how a worker would call them."""
        async with ensure_context(self.inbox):
            for consumer in consumers:
                self._check_handler(consumer)

    async def _check_sessions(self, sessions: Factory) -> None:
        try:
            context = self._worker_context(sessions)
            if not IS_ASYNC and is_importing():
                # The check then runs in this thread, whose own session may be in use.
                sessions = unscoped(sessions)
            await run_like_a_handler(lambda: self._begin(context, sessions))
        except MissingKey:
            return  # Claims raise that too, and `run` prints the SQL for the key.
        except Exception as error:
            if isinstance(error, (AtomicityError, exc.SQLAlchemyError)):
                raise
            if self.inbox.classifier.diagnose(error) is not Fault.OTHER:
                raise
            raise session_error(error) from error

    def _worker_context(self, sessions: Factory) -> AbstractAsyncContextManager[None]:
        # An asynchronous check stays in its task, where the transaction enters one.
        context = None if IS_ASYNC else self.inbox.context
        return context.for_worker(sessions) if context else nullcontext()

    async def _begin(
        self, context: AbstractAsyncContextManager[None], sessions: Factory
    ) -> None:
        async with context, transaction(self.inbox, sessions) as (_, connection, _):
            await connection.run_sync(self.inbox.check_table)

    def _check_handler(self, consumer: str) -> None:
        path = self.handlers[consumer]
        handler = import_setting("the handler", path)
        if not IS_ASYNC and iscoroutinefunction(handler):
            raise AtomicityError(
                f"the handler {path} is a coroutine function. Make it a plain "
                "function, or change `api` in the spec.",
                misconfigured=True,
            )
        if not callable(handler):
            raise AtomicityError(
                f"the handler {path} is not a function", misconfigured=True
            )
        if self.rejects_skeletons and _is_skeleton(consumer, handler):
            raise AtomicityError(
                f"the handler {path} is still the generated skeleton. Write it first.",
                misconfigured=True,
            )


def _is_skeleton(consumer: str, handler: object) -> bool:
    code = getattr(handler, "__code__", None)
    placeholder = f"{consumer} does not handle its messages yet"
    return code is not None and placeholder in code.co_consts
