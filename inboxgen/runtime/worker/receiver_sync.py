# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The interface that a broker's client implements for the worker."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from typing import Generic

from ..deliveries.decisions import Action, Decision
from ..sessions.factories_sync import Factory
from .protocol import SEPARATE_QUEUES, Message, Raw, Subscription


class Receiver(ABC, Generic[Raw]):
    """A connection that receives, renews and settles one subscription's messages.

    Calls never overlap, and each must time out on a silent connection. After any error
    but Rejected, the worker closes the receiver and opens a new one.
    """

    default_prefetch: int = 1
    renew_seconds: float | None = None  # the interval between calls of renew()
    # If set, receive() is also called at this interval between the handlers of earlier
    # messages, with a limit of 0. That lets the broker take messages away; see owns().
    poll_seconds: float | None = None
    # After these decisions, the worker keeps the message instead of calling retry().
    held_actions: tuple[Action, ...] = ()
    # Whether the broker's own delivery count does not matter, because the receiver
    # counts every attempt. Other messages can then wait here while a suspect runs.
    records_attempts: bool = False
    # Whether release() brings a message closer to the broker's delivery limit. Suspects
    # then wait here, and share the crash of the one that runs. See record_attempt().
    counts_releases: bool = False
    # Whether a released message keeps its place and its counts. Prefetched messages are
    # then also released behind several handlers that are slow only together.
    releases_cheaply: bool = False
    # Whether retry() writes to the inbox's database. If a failure can be stored after
    # an outage error, the outage is elsewhere, so the loop need not pause.
    retries_in_database: bool = False
    # Whether a crash also raises the count of the later messages in the same group.
    redelivers_groups: bool = False
    # Whether the source has one reader at a time, to keep its order. Messages then stay
    # behind a slow handler.
    is_exclusive: bool = False
    is_fetching: bool = True  # False while a part of the source cannot be read
    # Why the broker is unreachable, while a client that reconnects by itself waits.
    outage_reason: str | None = None
    # The groups that wait for a held message. The worker sets it before receive().
    blocked_groups: frozenset[str] = frozenset()
    # For checks that read the inbox's tables. The worker sets it before open().
    sessions: Factory | None = None

    def __init__(self, subscription: Subscription) -> None:
        self.subscription = subscription

    @property
    def prefetch(self) -> int:
        """The largest `limit` that receive() is called with."""
        default = max(self.default_prefetch, self.subscription.batch_size)
        return self.subscription.prefetch or default

    @property
    def shared_resource(self) -> str:
        """The queue or group whose messages are divided among those who read it."""
        return f"{self.subscription.worker.source_term} {self.subscription.source}"

    @property
    def sharing_fix(self) -> str:
        """How to separate two consumers that have the same `shared_resource`."""
        return SEPARATE_QUEUES

    @abstractmethod
    def open(self) -> None:
        """Connect and check the broker's configuration, without taking a message."""

    @abstractmethod
    def receive(self, limit: int, timeout: float) -> list[Message[Raw]]:
        """Return up to `limit` messages, waiting `timeout` seconds for the first."""

    def is_empty(self) -> bool:
        """Return True if it is certain that no message is ready to be received."""
        return False

    def receive_one(self) -> list[Message[Raw]]:
        """Return at most one waiting message, and leave all others with the broker."""
        return self.receive(1, 0)

    @abstractmethod
    def acknowledge(self, messages: Sequence[Message[Raw]]) -> None:
        """Remove finished messages. Those of one group are passed in order."""

    @abstractmethod
    def retry(self, message: Message[Raw], decision: Decision) -> None:
        """Have the broker redeliver a message after `decision.delay` seconds."""

    @abstractmethod
    def dead_letter(self, message: Message[Raw], decision: Decision) -> None:
        """Store a confirmed copy among the dead letters, then remove the message."""

    @abstractmethod
    def release(self, messages: Sequence[Message[Raw]]) -> None:
        """Return unprocessed messages, and take no more until the next receive()."""

    @abstractmethod
    def close(self) -> None:
        """Disconnect. This is also called after open() has failed."""

    def renew(self, messages: Sequence[Message[Raw]]) -> None:
        """Keep the broker from redelivering messages. Needed with `renew_seconds`."""
        raise NotImplementedError

    def stop_receiving(self) -> None:
        """Stop a broker that pushes messages, before the last acknowledgements."""
        return

    def record_attempt(self, message: Message[Raw]) -> None:
        """Count a suspect's crash in advance, if the broker can store a counter.

        With `counts_releases`, make its lock outlast those of the waiting suspects
        instead. After a crash they then return first, and do not share the next one.
        """
        return

    def finish_attempt(self, message: Message[Raw], decision: Decision) -> None:
        """Undo record_attempt(), unless settling the message does that anyway."""
        return

    def check_destinations(self) -> None:
        """Log the loss of a dead-letter or delay queue. It is called regularly.

        Rejected and Unusable are only logged, so that other messages can continue.
        """
        return

    def find_reached_limit(self, held: int) -> str | None:
        """Describe a limit that failing messages have reached, and the fix.

        It is called regularly, with the number of messages that this loop holds for a
        retry. The loop is unhealthy until it returns None.
        """
        return None

    def owns(self, message: Message[Raw]) -> bool:
        """Return False if a rebalance or a lost lock has taken the message away."""
        return True
