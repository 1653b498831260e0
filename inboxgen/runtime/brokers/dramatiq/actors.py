"""Registers an actor for each consumer, and acts on the decisions."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from logging import Logger
from time import sleep
from typing import Any, Generic, TypeVar

from dramatiq import Broker, actor
from dramatiq.middleware import (
    CurrentMessage,
    Interrupt,
    Middleware,
    SkipMessage,
    TimeLimitExceeded,
)

from ...claims.errors import AtomicityError
from ...decoding.delivery import Delivery, describe_error
from ...deliveries.counters import ATTEMPTS_HEADER, attempts_of
from ...deliveries.decisions import Action, Decision
from ...deliveries.interruptions import Conclude, LatestAttempt, watch_attempts
from ...support.text import printable
from ..suspects import Suspects
from ..task_content import content_of
from .messages import read_message, track_delivery

_S = TypeVar("_S")

# The options with which Dramatiq would drop a message.
LIMITS = {"max_age", "max_retries", "retry_when"}
_RETRY_SECONDS = 1  # after an interruption or a failed enqueue


class TimeLimitError(Exception):
    """The recorded form of Dramatiq's TimeLimitExceeded, which is not an Exception."""


class Actors(Generic[_S]):
    """The actors of one inbox, whose session factory has the type `_S`.

    Args:
        names: The actor's name for each consumer.
        handle: `Dispatcher.handle`.
        has_recorded_end: `Dispatcher.has_recorded_end`.
        check_wiring: The check at a worker's startup.
    """

    middleware: tuple[type[Middleware], ...] = (CurrentMessage,)
    # A time limit or a shutdown.
    interruptions: tuple[type[BaseException], ...] = (Interrupt,)

    def __init__(
        self,
        log: Logger,
        names: Mapping[str, str],
        handle: Callable[[_S, str, Delivery], Decision],
        has_recorded_end: Callable[[_S, str, Delivery], bool],
        check_wiring: Callable[[_S], None],
    ) -> None:
        self._log = log
        self._names = names
        self._handle = handle
        self._check_wiring = check_wiring
        self._suspects = Suspects(has_recorded_end)

    def register(self, broker: Broker, sessions: _S, queue_name: str) -> None:
        """Register an actor for each consumer, and the middleware that they need."""
        if not getattr(broker, "confirm_delivery", True):
            raise ValueError("the broker needs confirm_delivery=True")
        for required in self.middleware:
            if not any(isinstance(added, required) for added in broker.middleware):
                broker.add_middleware(required())
        check = partial(self._check_wiring, sessions)
        broker.add_middleware(_CheckWiring(check, self._exit))
        unlimited: dict[str, Any] = dict.fromkeys(LIMITS & broker.actor_options)
        for consumer, name in self._names.items():
            register = actor(
                broker=broker, actor_name=name, queue_name=queue_name, **unlimited
            )
            register(self._actor_function(broker, sessions, consumer))

    def _exit(self, error: AtomicityError) -> None:
        """Stop a worker that is starting. Dramatiq only logs other exceptions."""
        raise SystemExit(f"{self._log.name}: {error}") from None

    def _actor_function(
        self, broker: Broker, sessions: _S, consumer: str
    ) -> Callable[..., None]:
        def consume(*args: object, **fields: object) -> None:
            self._consume(broker, sessions, consumer, content_of(args, fields))

        # Dramatiq names an actor's logger after this module.
        consume.__module__ = f"{self._log.name}.transport"
        return consume

    def _consume(
        self, broker: Broker, sessions: _S, consumer: str, content: object
    ) -> None:
        message = CurrentMessage.get_current_message()
        if message is None:
            raise RuntimeError("only a worker can call this actor. Use send().")
        with track_delivery(broker, message, self._log) as is_redelivered:
            delivery = read_message(message, content, is_redelivered)
            decision = self._process(sessions, consumer, delivery)
            while decision.is_retry:
                if self._enqueue_retry(broker, message, decision):
                    break
                # Returning or raising would lose the message, and a copy that is too
                # large is never accepted. Retry it in this thread.
                with suppress(Interrupt):
                    sleep(max(decision.delay, _RETRY_SECONDS))
                delivery = delivery.retried(decision.headers)
                decision = self._process(sessions, consumer, delivery)
        if decision.action is not Action.ACKNOWLEDGE:
            # This acknowledges the message, but stops its pipeline and callbacks.
            raise SkipMessage(decision.action.value)

    def _process(self, sessions: _S, consumer: str, delivery: Delivery) -> Decision:
        latest = LatestAttempt()
        try:
            with (
                self._suspects.one_at_a_time(sessions, consumer, delivery),
                watch_attempts(latest),
            ):
                return self._handle(sessions, consumer, delivery)
        except self.interruptions as error:
            message_id = printable(delivery.headers["message_id"])
            self._log.error("%s, %s: %s", consumer, message_id, describe_error(error))
            causes = (error, error.__cause__)
            is_late = any(isinstance(cause, TimeLimitExceeded) for cause in causes)
            if is_late and latest.conclude:
                failure = TimeLimitError("Dramatiq's time limit was exceeded")
                failure.__cause__ = error  # its traceback shows where the time went
                with suppress(*self.interruptions):
                    self._conclude(latest.conclude, failure)
            # Retry even a dead letter, because the delivery may have further items.
            attempts = attempts_of(delivery) + 1
            return Decision(Action.RETRY, _RETRY_SECONDS, {ATTEMPTS_HEADER: attempts})

    def _conclude(self, conclude: Conclude, error: Exception) -> None:
        conclude(error)

    def _enqueue_retry(self, broker: Any, message: Any, decision: Decision) -> bool:
        """Return whether the broker has accepted a delayed copy of the message."""
        try:
            copy = message.copy(options={**decision.headers, "max_age": None})
            broker.enqueue(copy, delay=int(1000 * decision.delay))
        except (Exception, Interrupt) as error:
            self._log.error(
                "%s: enqueue failed, keeping the message: %s",
                printable(message.message_id),
                describe_error(error),
            )
            return False
        return True


class _CheckWiring(Middleware):
    """Stops a misconfigured worker before it receives a message."""

    def __init__(
        self, check: Callable[[], None], stop: Callable[[AtomicityError], None]
    ) -> None:
        self._check = check
        self._stop = stop

    def before_worker_boot(self, broker: Broker, worker: object) -> None:
        try:
            self._check()
        except AtomicityError as error:
            self._stop(error)
