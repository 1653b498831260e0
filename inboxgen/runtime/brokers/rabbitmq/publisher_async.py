"""Publishes confirmed copies, without letting a blocked broker stop the consumer."""

from collections.abc import Hashable
from dataclasses import dataclass, field
from functools import partial
from time import monotonic

from ...decoding.delivery import describe_error
from ...worker import flavor_async as tasks
from ...worker.protocol import Rejected, Subscription
from .amqp import Content, Unroutable
from .flavor_async import new_client
from .settings import RabbitSettings
from .topology_async import Topology

_CONFIRM_SECONDS = 3  # then the consumer continues with other messages
_SILENCE_SECONDS = 30  # then the copy is published again, on a new connection
_ABANDON_SECONDS = 300  # the same during an alarm, when each new attempt adds a copy
_UNCONFIRMED = (
    "RabbitMQ has not confirmed a copy. "
    "Check for a memory or disk alarm, or a node that does not respond."
)


@dataclass
class _Attempt:
    started: float = field(default_factory=monotonic)
    silent_since: float = field(default_factory=monotonic)
    done: tasks.Event = field(default_factory=tasks.Event)
    error: str | None = _UNCONFIRMED


class Publisher:
    """A second connection, which is opened for the first copy.

    During a resource alarm, RabbitMQ stops reading from connections that publish. On
    the consumer's connection, that would block the acknowledgements that end the alarm.
    """

    def __init__(self, subscription: Subscription, settings: RabbitSettings) -> None:
        self._subscription = subscription
        self._settings = settings
        self._client = new_client(self._settings.log)
        self._attempts: dict[Hashable, _Attempt] = {}
        self._tasks: list[tasks.Task] = []

    async def publish(self, key: Hashable, queue: str, content: Content) -> None:
        """Store a message, or raise Rejected.

        After a late confirmation, a call with the same key does not publish it again.
        """
        for pending in self._attempts.values():
            if not pending.done.is_set():
                if await self._is_overdue(pending):
                    await self.close()
                raise Rejected(_UNCONFIRMED)
        if key not in self._attempts:
            attempt = _Attempt()
            self._attempts[key] = attempt
            self._tasks = [tasks.start(partial(self._run, attempt, queue, content))]
            if not await tasks.wait(attempt.done, _CONFIRM_SECONDS):
                raise Rejected(_UNCONFIRMED)
        if error := self._attempts.pop(key).error:
            raise Rejected(f"cannot publish to queue {queue}: {error}")

    async def close(self) -> None:
        """Disconnect, and stop waiting for a confirmation."""
        await tasks.finish(self._tasks, 0)
        await self._client.close()

    async def _is_overdue(self, attempt: _Attempt) -> bool:
        """Return whether to give up. Heartbeats take minutes to find a frozen node."""
        if not self._client.is_open or await self._client.is_blocked():
            attempt.silent_since = monotonic()  # connecting has its own timeout
        return monotonic() > min(
            attempt.silent_since + _SILENCE_SECONDS, attempt.started + _ABANDON_SECONDS
        )

    async def _run(self, attempt: _Attempt, queue: str, content: Content) -> None:
        try:
            is_accepted = await self._send(queue, content)
            attempt.error = None if is_accepted else "it is full or unavailable"
        except Unroutable:
            attempt.error = "it does not exist, and the worker could not create it"
        except Exception as error:
            attempt.error = describe_error(error)
        finally:
            attempt.done.set()

    async def _send(self, queue: str, content: Content) -> bool:
        subscription = self._subscription
        if not self._client.is_open:
            await self._client.close()
            self._client = new_client(self._settings.log)
            await self._client.connect(
                subscription.url, subscription.user_settings(), confirms=True
            )
        try:
            return await self._client.publish(queue, content)
        except Unroutable:
            topology = Topology(self._client, subscription, self._settings)
            await topology.prepare_destinations()
            return await self._client.publish(queue, content)
