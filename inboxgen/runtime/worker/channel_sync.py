# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Tracks the messages of one receiver from their arrival until they are settled."""

from collections.abc import Sequence
from time import monotonic
from typing import Generic

from ..decoding.delivery import describe_error
from ..deliveries.decisions import Action, Decision, Unusable
from . import flavor_sync as tasks
from .backlog import Backlog
from .history import History
from .protocol import Message, Raw, Rejected
from .receiver_sync import Receiver
from .renewals import RenewalLoad

_MAINTENANCE_SECONDS = 0.25
_BROKER_CHECK_SECONDS = 10
_REJECTED_SECONDS = 2  # until a rejected settlement is repeated
_RELEASE_SECONDS = 5  # the longest that prefetched messages wait for a slow handler
_UNHEALTHY_SECONDS = 90  # after a rejected acknowledgement, unless another succeeds


class Channel(Generic[Raw]):
    """A receiver with its unsettled messages.

    The loop settles messages itself. While a handler keeps it busy, a background task
    renews locks and sends the acknowledgements that have accumulated.
    """

    def __init__(self, receiver: Receiver[Raw], history: History) -> None:
        self.receiver = receiver
        self.backlog = Backlog[Raw]()
        # Decisions that are still to be carried out. The handler must not run again.
        self.unsettled: dict[Message[Raw], Decision] = {}
        self.reached_limit: str | None = None  # see Receiver.find_reached_limit()
        self._rejected_until = 0.0
        self._history = history
        self._consumer = receiver.subscription.consumer
        worker = receiver.subscription.worker
        self._log = worker.log
        # A dead-letter table counts only the attempts that have really begun.
        self._discounts_groups = (
            receiver.redelivers_groups and not worker.deliveries.has_table
        )
        self._lock = tasks.Lock()
        self._closed = tasks.Event()
        self._maintenance: list[tasks.Task] = []
        self._error: Exception | None = None
        self._finished: list[Message[Raw]] = []
        self._running: Sequence[Message[Raw]] = ()
        self._running_since = 0.0
        self._renewed_at = 0.0
        self._renewal_load = RenewalLoad()
        self._polled_at = 0.0
        self._broker_checked_at = monotonic()

    @property
    def is_blocked(self) -> bool:
        """Whether the broker rejects settlements, or some messages cannot be read."""
        is_rejecting = bool(self.unsettled) or monotonic() < self._rejected_until
        return is_rejecting or not self.receiver.is_fetching

    @property
    def is_overloaded(self) -> bool:
        """Whether renewing the held messages leaves no time for further ones."""
        return self._renewal_load.overloads(self.backlog)

    @property
    def keeps_suspects(self) -> bool:
        """Whether suspects wait here while another runs, instead of being released."""
        # Where releases count, each loop that is polling would add a delivery in turn.
        return self.receiver.records_attempts or self.receiver.counts_releases

    @property
    def is_poll_due(self) -> bool:
        """Whether the receiver must poll, even if messages are waiting."""
        interval = self.receiver.poll_seconds
        return interval is not None and monotonic() > self._polled_at + interval

    def open(self) -> None:
        """Connect, and start the background task."""
        self.receiver.open()
        self._maintenance.append(tasks.start(self._maintain))

    def receive(
        self, limit: int, timeout: float, *, alone: bool = False
    ) -> list[Message[Raw]]:
        """Acknowledge the finished messages, then add new ones to the backlog."""
        with self._lock:
            self._check()
            self._acknowledge()
            self._renew()
            self._check_broker()
            self.receiver.blocked_groups = self.backlog.blocked_groups()
            if alone:
                messages = self.receiver.receive_one()
            else:
                messages = self.receiver.receive(limit, timeout)
            self._polled_at = monotonic()
            if not self.backlog:
                self._renewed_at = monotonic()
                self._renewal_load.reset()
            self._forget_lost()
            for message in messages:
                if self._discounts_groups:
                    self._history.discount_waiting(message)
                self._history.restore(message)
                self.backlog.add(message)
            return messages

    def skip_receive(self) -> None:
        """Do what receive() must do even while the loop takes no new messages."""
        with self._lock:
            self._check()
            self._forget_lost()

    def is_empty(self) -> bool:
        """Acknowledge the finished messages, and return whether no other is ready."""
        with self._lock:
            self._check()
            self._acknowledge()
            return self.receiver.is_empty()

    def begin(self, messages: Sequence[Message[Raw]]) -> None:
        """Record that a handler is about to process these messages."""
        with self._lock:
            self._check()
            if messages[0].is_suspect:
                self._prepare_for_crash(messages[0])
            self._running = messages
            self._running_since = monotonic()

    def end(self) -> None:
        """Record that no handler is running."""
        with self._lock:
            self._running = ()

    def settle(self, message: Message[Raw], decision: Decision) -> None:
        """Carry out a decision. Acknowledgements are collected and sent together."""
        with self._lock:
            self._check()
            was_suspect = message.is_suspect
            message.is_suspect = False
            if was_suspect:
                self.receiver.finish_attempt(message, decision)
            if decision.action is Action.ACKNOWLEDGE:
                self._finished.append(message)
                self._forget([message])
                if was_suspect:  # another loop's suspect may crash the process next
                    self._acknowledge()
            elif decision.action in self.receiver.held_actions:
                message.delivery = message.delivery.retried(decision.headers)
                self.backlog.hold(message, decision.delay)
            else:
                self._acknowledge()  # a group is settled in order
                self._settle_failure(message, decision)

    def release(self, messages: Sequence[Message[Raw]]) -> None:
        """Return messages to the broker without processing them."""
        with self._lock:
            self._check()
            self._acknowledge()
            self._release(messages)

    def close(self) -> None:
        """Settle what can be settled, and disconnect. Errors are only logged."""
        with self._lock:
            if self._closed.is_set():
                return
            self._closed.set()
            try:
                self.receiver.stop_receiving()
                self._acknowledge()
                self._release(self._waiting())
            except Exception as error:
                self._warn("unsettled messages will be redelivered", error)
            finally:  # the grace period can end during these calls
                self._disconnect()
        tasks.finish(self._maintenance, _MAINTENANCE_SECONDS)

    def _disconnect(self) -> None:
        try:
            self.receiver.close()
        except Exception as error:
            self._warn("cannot close the connection", error)

    def _check(self) -> None:
        if self._error is not None:
            raise self._error
        if self._closed.is_set():
            raise ConnectionError("the connection to the broker is closed")

    def _forget(self, messages: Sequence[Message[Raw]]) -> None:
        self.backlog.remove(messages)
        for message in messages:
            self.unsettled.pop(message, None)

    def _forget_lost(self) -> None:
        self._forget([held for held in self.backlog if not self.receiver.owns(held)])

    def _waiting(self) -> list[Message[Raw]]:
        """Return the messages that another worker could process right now."""
        busy = {message.group for message in self._running} - {None}
        return [
            message
            for message in self.backlog
            if message not in self._running and message.group not in busy
        ]

    def _prepare_for_crash(self, suspect: Message[Raw]) -> None:
        """Make sure that a crash is counted against the suspect alone."""
        self._acknowledge()
        if not self.keeps_suspects:
            self._release(self._bystanders(suspect))
        self.receiver.record_attempt(suspect)

    def _bystanders(self, suspect: Message[Raw]) -> list[Message[Raw]]:
        # Its group stays here, because no other worker could receive it meanwhile.
        group = self.backlog.group_of(suspect)
        others = [message for message in self.backlog if message not in group]
        blocked = self.backlog.blocked_groups()
        return [
            message
            for message in others
            if not self.backlog.is_held(message) and message.group not in blocked
        ]

    def _settle_failure(self, message: Message[Raw], decision: Decision) -> None:
        try:
            if decision.action is Action.DEAD_LETTER:
                self.receiver.dead_letter(message, decision)
            else:
                self._history.remember(message, decision)
                self.receiver.retry(message, decision)
        except Rejected as error:
            self._log.error(
                "%s: cannot settle a message, keeping it: %s",
                self._consumer,
                describe_error(error),
            )
            self.unsettled[message] = decision
            self.backlog.hold(message, _REJECTED_SECONDS)
            return
        followers = self.backlog.group_of(message)[1:]
        self._forget([message])
        if decision.action is not Action.DEAD_LETTER:
            self._release(followers)

    def _acknowledge(self) -> None:
        if not self._finished:
            return
        messages = self._finished
        self._finished = []
        try:
            self.receiver.acknowledge(messages)
            self._rejected_until = 0
        except Rejected as error:
            self._rejected_until = monotonic() + _UNHEALTHY_SECONDS
            self._log.error(
                "%s: cannot acknowledge, expect duplicates: %s",
                self._consumer,
                describe_error(error),
            )

    def _release(self, messages: Sequence[Message[Raw]]) -> None:
        if not messages:
            return
        self._forget(messages)
        for message in messages:
            self._history.remember(message)
        try:
            self.receiver.release(messages)
        except Rejected as error:
            self._warn("cannot release messages", error)

    def _renew(self) -> None:
        interval = self.receiver.renew_seconds
        if (
            interval is None
            or not self.backlog
            or monotonic() < self._renewed_at + interval
        ):
            return
        self._renewed_at = monotonic()
        try:
            self.receiver.renew(list(self.backlog))
        except Exception as error:  # the marker still prevents a second effect
            self._warn("cannot renew the lock on a message", error)
            if not isinstance(error, Rejected):
                # The connection may be broken, which only a receive would reveal.
                self._renewal_load.reset()
                return
        self._renewal_load.record(monotonic() - self._renewed_at)

    def _check_broker(self) -> None:
        if monotonic() < self._broker_checked_at + _BROKER_CHECK_SECONDS:
            return
        try:
            self.receiver.check_destinations()
        except (Rejected, Unusable) as error:
            self._warn("failed messages may have no destination", error)
        held = self.backlog.count_held()
        self.reached_limit = self.receiver.find_reached_limit(held)
        self._broker_checked_at = monotonic()

    def _release_prefetched(self) -> None:
        """Let other loops and workers have the messages behind a slow handler."""
        is_cheap = self.receiver.releases_cheaply
        waiting_since = self._polled_at if is_cheap else self._running_since
        if self._running and monotonic() > waiting_since + _RELEASE_SECONDS:
            self._release(list(filter(self._may_pass_on, self._waiting())))

    def _may_pass_on(self, message: Message[Raw]) -> bool:
        is_ordered = message.group is not None or self.receiver.is_exclusive
        if is_ordered or self.backlog.is_held(message):
            return False
        # Going from one slow handler to the next must not use up its deliveries.
        is_redelivery = message.delivery.envelope.delivery_count > 1
        return not (is_redelivery and self.receiver.counts_releases)

    def _maintain(self) -> None:
        interval = min(_MAINTENANCE_SECONDS, (self.receiver.renew_seconds or 1) / 4)
        while not tasks.wait(self._closed, interval):
            with self._lock:
                if self._closed.is_set():
                    return
                try:
                    self._renew()
                    self._acknowledge()
                    self._release_prefetched()
                except Exception as error:
                    self._error = error  # the loop raises it, and reconnects

    def _warn(self, problem: str, error: Exception) -> None:
        self._log.warning("%s: %s: %s", self._consumer, problem, describe_error(error))
