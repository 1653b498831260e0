# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Creates a consumer's missing queues, and reads the arguments of existing ones.

The arguments are read from RabbitMQ's error messages, which have a limited length. So
they may be unreadable if the queue's name has more than about 140 bytes.
"""

import re
from typing import Any

from ...deliveries.decisions import Unusable
from ...worker.protocol import Subscription
from .amqp import MAX_NAME_BYTES, ChannelError
from .flavor_sync import Client
from .queues import (
    NEW_QUEUE_ADVICE,
    QUORUM,
    UNLIMITED,
    Queue,
    dead_letter_queue,
    delay_arguments,
    delay_queues,
    source_arguments,
)
from .settings import RabbitSettings

_MAX_SOURCE_BYTES = MAX_NAME_BYTES - len(".wait-300s")
_FIRST_VERSION_WITH_LIMIT = 4
_USE_QUORUM = f"Use a quorum queue. {NEW_QUEUE_ADVICE}"
_MISMATCH = re.compile(
    r"inequivalent arg '(?P<name>[\w-]+)' .* but current is "
    r"(?:none|(?:the value )?'(?P<value>.*?)'(?: of type '(?P<type>\w+)')?)$"
)


class Topology:
    """The queues of one subscription, as one connection sees them."""

    def __init__(
        self, client: Client, subscription: Subscription, settings: RabbitSettings
    ) -> None:
        self._client = client
        self._source = subscription.source
        self._may_declare = subscription.declare
        self._destinations = subscription.worker.destinations
        self._settings = settings
        self._forbidden: set[str] = set()

    @property
    def has_default_limit(self) -> bool:
        """Whether the server limits deliveries by default."""
        major_version = int(self._client.server_version.partition(".")[0])
        return major_version >= _FIRST_VERSION_WITH_LIMIT

    def prepare_source(self) -> Queue:
        """Check the consumer's queue. With --declare, create it if it is missing."""
        name = self._source
        if len(name.encode()) > _MAX_SOURCE_BYTES:
            raise Unusable(
                f"the name of queue {name} leaves no room for the suffixes of its "
                f"delay queues. Use a name of at most {_MAX_SOURCE_BYTES} bytes. "
                f"{NEW_QUEUE_ADVICE}"
            )
        is_missing = not self._exists(name)
        # A misspelled queue would stay empty forever, so it is created only on request.
        if is_missing and not self._may_declare:
            raise Unusable(
                f"queue {name} does not exist. Create it, or pass --declare."
            )
        arguments = source_arguments(name, self._settings.min_delivery_limit)
        queue = self._ensure(name, QUORUM | arguments)
        if is_missing:
            self._settings.log.info("created queue %s", name)
        if not queue.is_complete:
            queue.arguments["x-queue-type"] = self._detect_type(name)
        if queue.arguments.get("x-queue-type") == "stream":
            raise Unusable(
                f"queue {name} is a stream, so the worker would skip the messages "
                f"that arrive while it is stopped. {_USE_QUORUM}"
            )
        return queue

    def prepare_destinations(self) -> Queue:
        """Create the missing delay and dead-letter queues, and return the latter."""
        missing = self.missing_destinations()
        common: dict[str, Any] = dict(QUORUM)
        # Inspecting a message counts as a delivery. RabbitMQ 3 has no default limit,
        # and would treat -1 as a limit that the first inspection exceeds.
        if self.has_default_limit:
            common["x-delivery-limit"] = UNLIMITED
        dead_letters = self._ensure(dead_letter_queue(self._source), common)
        for seconds, name in delay_queues(self._source).items():
            self._ensure(name, common | delay_arguments(self._source, seconds))
        for name in missing:
            self._settings.log.info("created queue %s", name)
            self._destinations.observe(f"queue {name}", True)
        return dead_letters

    def missing_destinations(self) -> list[str]:
        """Return the missing delay and dead-letter queues, and log new losses."""
        source = self._source
        missing: list[str] = []
        for name in (dead_letter_queue(source), *delay_queues(source).values()):
            exists = self._exists(name)
            self._destinations.observe(f"queue {name}", exists)
            if not exists:
                missing.append(name)
        return missing

    def _exists(self, name: str) -> bool:
        """Return whether a queue exists, or is a destination that we may not check."""
        if name in self._forbidden:  # the server logs an error for each request
            return True
        try:
            self._client.declare(name, passive=True)
        except ChannelError as error:
            if str(error).startswith("NOT_FOUND"):
                return False
            # From RabbitMQ 4.2.6, asking needs a permission on the queue. If the queue
            # is missing after all, a copy is returned and its original is kept.
            if str(error).startswith("ACCESS_REFUSED") and name != self._source:
                self._forbidden.add(name)
                return True
            raise Unusable(str(error)) from None
        return True

    def _ensure(self, name: str, wanted: dict[str, Any]) -> Queue:
        """Create a queue if it is missing, and return its actual arguments.

        AMQP cannot list them. However, RabbitMQ rejects a declaration that differs from
        the existing queue, and reports the current value of the first such argument.
        """
        current: dict[str, Any] = {}
        while True:
            arguments = _without_none(wanted | current)
            if "x-dead-letter-exchange" not in arguments:
                arguments.pop("x-dead-letter-routing-key", None)  # invalid on its own
            try:
                self._client.declare(name, arguments)
                return Queue(name, arguments)
            except ChannelError as error:
                reply = str(error)
            if "inequivalent arg 'durable'" in reply:
                raise Unusable(
                    f"queue {name} is not durable, so it can lose messages. "
                    f"{_USE_QUORUM}"
                )
            if "inequivalent arg 'auto_delete'" in reply:
                raise Unusable(
                    f"queue {name} is an auto-delete queue, so it can lose messages. "
                    f"{_USE_QUORUM}"
                )
            mismatch = _MISMATCH.search(reply)
            if mismatch is None or mismatch["name"] in current:
                # The user may not configure the queue, or the reply was truncated.
                break
            current[mismatch["name"]] = _current_value(mismatch, arguments)
        if not self._exists(name):
            raise Unusable(
                f"queue {name} does not exist, and cannot be created: {reply}"
            )
        return Queue(name, _without_none(current), is_complete=False)

    def _detect_type(self, name: str) -> str:
        """Find a queue's type with only the read permission.

        Only a stream accepts an offset. The other types name themselves in the error.
        """
        try:
            self._client.try_consumer(name, {"x-stream-offset": "next"})
        except ChannelError as error:
            if not str(error).startswith("PRECONDITION_FAILED"):
                raise Unusable(str(error)) from None
            is_classic = str(error).endswith("rabbit_classic_queue")
            return "classic" if is_classic else "quorum"
        return "stream"


def _without_none(arguments: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in arguments.items() if value is not None}


def _current_value(mismatch: re.Match[str], sent: dict[str, Any]) -> object:
    """Parse a reported value. Its type is left out if it is that of the sent value."""
    value = mismatch["value"]
    if (
        value is None
        or mismatch["type"] == "longstr"
        or isinstance(sent.get(mismatch["name"]), str)
    ):
        return value
    if mismatch["type"] == "bool":
        return value == "true"
    return int(value) if value.removeprefix("-").isdecimal() else value
