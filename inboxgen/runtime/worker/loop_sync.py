# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Receives and processes a subscription's messages, one handler call at a time."""

from collections.abc import Callable, Generator
from random import uniform
from time import monotonic
from typing import Generic

from ..decoding.delivery import Delivery, describe_error
from ..deliveries.decisions import NOT_ATTEMPTED, Action, Decision
from . import flavor_sync as tasks
from .channel_sync import Channel
from .health import Health
from .isolation import CHECK_SECONDS, Isolation, with_own_crashes
from .protocol import Message, Raw

# Takes a consumer's name, and yields a decision for each delivery.
Handle = Callable[[str, list[Delivery]], Generator[Decision, None, None]]
# Dispatcher.has_recorded_end(), which takes a consumer's name and a redelivery.
EndLookup = Callable[[str, Delivery], bool]
POLL_SECONDS = 1.0
_MIN_RECONNECT_SECONDS = 0.5
_MAX_PAUSE_SECONDS = 10  # between attempts to reach the broker or the database
_MAX_HELD = 1000  # with this many messages waiting for a retry, no more are received
_MAX_HELD_IN_OUTAGE = 10
_PREFETCH_SECONDS = 0.5  # receive no more messages than can be processed in this time


class Loop(Generic[Raw]):
    """One unit of a consumer's concurrency. Its failures do not affect other loops."""

    def __init__(
        self,
        new_channel: Callable[[], Channel[Raw]],
        handle: Handle,
        isolation: Isolation,
        stop: tasks.Event,
        stall_seconds: float,
        has_recorded_end: EndLookup | None = None,
        until_empty: bool = False,
    ) -> None:
        self.channel = new_channel()
        self.subscription = self.channel.receiver.subscription
        self._log = self.subscription.worker.log
        self.health = Health(self.subscription.consumer, stall_seconds, self._log)
        self._outage = self.subscription.worker.outage
        self._new_channel = new_channel
        self._handle = handle
        self._has_recorded_end = has_recorded_end
        self._looked_up: Message[Raw] | None = None
        self._isolation = isolation
        self._stop = stop
        self._until_empty = until_empty
        self.is_finished = False  # It has found its source empty, with `until_empty`.
        self._expects_suspects = True  # the previous process may have crashed
        self._seconds_per_message = _PREFETCH_SECONDS
        self._reconnect_seconds = _MIN_RECONNECT_SECONDS
        self._pause_seconds = 0.0

    def run(self) -> None:
        """Work on the open channel until the worker stops, reconnecting as needed."""
        is_open = True
        while not (self._stop.is_set() or self.is_finished):
            self.health.record_activity()
            try:
                if not is_open:
                    self.channel = self._new_channel()
                    self.channel.open()
                    is_open = True
                self._step()
                if self._until_empty and not self.channel.backlog:
                    self.is_finished = self.channel.is_empty()
            except Exception as error:
                is_open = False
                self._disconnect(error)
        self.channel.close()

    def _disconnect(self, error: Exception) -> None:
        self._report_outage(f"{describe_error(error)}; trying again")
        self.health.is_receiving = False
        self._expects_suspects = True
        self._isolation.record_waiting(self, None)
        self.channel.close()
        self._pause(self._reconnect_seconds * uniform(0.5, 1))
        self._reconnect_seconds = min(2 * self._reconnect_seconds, _MAX_PAUSE_SECONDS)

    def _pause(self, seconds: float) -> None:
        self.health.record_activity(seconds)
        tasks.wait(self._stop, seconds)

    def _report_outage(self, reason: str) -> None:
        text = f"{self.subscription.consumer}: {reason}"
        self._outage.record_failure(text, reason=reason, loop=self)

    def _record_poll(self) -> None:
        self.health.record_poll()
        if reason := self.channel.receiver.outage_reason:
            self._report_outage(reason)
        else:
            self._outage.record_success(loop=self)

    def _step(self) -> None:
        """Process the next message or batch, receiving first if there is none."""
        if self._isolation.excludes(self):
            self.health.record_wait()
            tasks.wait(self._stop, CHECK_SECONDS)
            return
        backlog = self.channel.backlog
        try:
            if backlog and self.channel.is_poll_due:
                self.channel.receive(0, 0)
            messages = backlog.ready(self.subscription.batch_size)
            # Also receive between retries, or they could keep new messages out forever.
            if not messages or backlog.is_held(messages[0]):
                self._receive()
                messages = backlog.ready(self.subscription.batch_size)
            if messages and self._may_start(messages[0]):
                self._dispatch(messages)
        finally:
            self._queue_for_turn(backlog.next_suspect())
            self._isolation.end_turn(self)
        self._record_blockage()
        if self._pause_seconds:
            self._pause(self._pause_seconds)
            self._pause_seconds = 0

    def _record_blockage(self) -> None:
        self.health.record_blockage(self.channel.is_blocked, self._reached_limit())

    def _reached_limit(self) -> str | None:
        backlog = self.channel.backlog
        # Counting is slow, and this runs after every message.
        if len(backlog) >= _MAX_HELD and backlog.count_held() >= _MAX_HELD:
            return (
                f"a loop holds at most {_MAX_HELD} messages for a retry. "
                "Fix the failures, or raise --concurrency."
            )
        if self.channel.is_overloaded:
            return (
                "a loop has stopped receiving, because renewing the locks of the "
                f"{backlog.count_held()} messages that it holds for a retry takes most "
                "of its time. Fix the failures, or raise --concurrency."
            )
        return self.channel.reached_limit

    def _queue_for_turn(self, suspect: Message[Raw] | None) -> None:
        self._isolation.record_waiting(self, suspect.received_at if suspect else None)

    def _may_start(self, message: Message[Raw]) -> bool:
        """Return whether to process a message, although the worker may be stopping."""
        if not self._stop.is_set():
            return True
        # The last poll can outlast the signal. Do not waste a delivery of its message.
        is_new = not message.is_suspect and not self.channel.backlog.is_held(message)
        return is_new and self.channel.receiver.counts_releases

    def _receive(self) -> None:
        channel = self.channel
        timeout = channel.backlog.seconds_until_due(POLL_SECONDS)
        capacity = _MAX_HELD_IN_OUTAGE if self.health.in_outage else _MAX_HELD
        if channel.backlog.count_held() >= capacity or channel.is_overloaded:
            tasks.wait(self._stop, timeout)
            channel.skip_receive()
        elif self._expects_suspects and not channel.receiver.records_attempts:
            self._receive_alone()
        else:
            # Answer the health check at once after connecting.
            channel.receive(self._limit(), timeout if self.health.is_receiving else 0)
            if self.health.is_receiving:  # the previous messages were settled, too
                self._reconnect_seconds = _MIN_RECONNECT_SECONDS
            self._record_poll()

    def _receive_alone(self) -> None:
        """Take one message, because a crash raises the count of all that were taken."""
        if not self._isolation.take_turn(self):
            tasks.wait(self._stop, CHECK_SECONDS)
            return
        messages = self.channel.receive(1, 0, alone=True)
        self._record_poll()
        if any(message.is_suspect for message in messages):
            return
        self._expects_suspects = False
        self._isolation.end_turn(self)
        if messages and self._limit() > 1:
            self.channel.receive(self._limit() - 1, 0)

    def _limit(self) -> int:
        """Return how many messages to receive. Slow handlers leave them to others."""
        if self.health.in_outage:
            return 1
        affordable = int(_PREFETCH_SECONDS / max(self._seconds_per_message, 1e-6))
        size = self.subscription.batch_size
        wanted = max(1, affordable // size) * size  # a remainder costs a transaction
        return min(wanted, self.channel.receiver.prefetch)

    def _dispatch(self, messages: list[Message[Raw]]) -> None:
        unsettled = self.channel.unsettled
        first = messages[0]
        if first in unsettled:
            self.channel.settle(first, unsettled[first])
            return
        if first.is_suspect:
            self._clear_if_ended(first)
        if first.is_suspect and not self._isolate(first):
            return
        if any(message in unsettled for message in messages):
            messages = [first]
        if not self._may_start(first) or not self._isolation.enter(self):
            return
        started = monotonic()
        try:
            self.channel.begin(messages)
            self._process(messages)
            self.channel.end()
        finally:
            self._isolation.leave(self)
        seconds = (monotonic() - started) / len(messages)
        self._seconds_per_message = (self._seconds_per_message + seconds) / 2

    def _clear_if_ended(self, suspect: Message[Raw]) -> None:
        """Make a suspect an ordinary retry if the table shows how its attempt ended."""
        if self._has_recorded_end is None or suspect is self._looked_up:
            return
        self._looked_up = suspect
        delivery = suspect.delivery
        if self._has_recorded_end(self.subscription.consumer, delivery):
            suspect.is_suspect = False
            # Only an attempt that is counted in advance leaves a trace if it crashes.
            suspect.delivery = delivery._replace(lost=max(delivery.lost, 1))
            self._isolation.end_turn(self)

    def _isolate(self, suspect: Message[Raw]) -> bool:
        """Stop all other handlers, or return False if another loop has the turn."""
        self._expects_suspects = True
        self._queue_for_turn(suspect)
        if self._isolation.take_turn(self):
            while not self._isolation.exclude_others():
                tasks.sleep(CHECK_SECONDS)
            self.health.record_wait()
            if self._isolation.loops > 1:
                # Afterward, let the other loops run before the next suspect does.
                self._pause_seconds = 2 * CHECK_SECONDS
            return True
        if self._isolation.excludes(self) and not self.channel.keeps_suspects:
            # If it waited here, it would share every crash of the other suspect.
            self.channel.release(self.channel.backlog.group_of(suspect))
        tasks.wait(self._stop, CHECK_SECONDS)
        return False

    def _process(self, messages: list[Message[Raw]]) -> None:
        deliveries = [self._delivery_of(message) for message in messages]
        remaining = iter(messages)
        blocked: set[str] = set()
        for decision in self._handle(self.subscription.consumer, deliveries):
            message = next(remaining)
            if message not in self.channel.backlog:
                continue  # it was released together with its group
            if decision is not NOT_ATTEMPTED and message.group not in blocked:
                self._settle(message, decision)
            elif decision.action in (Action.ACKNOWLEDGE, Action.DEAD_LETTER):
                self.channel.unsettled[message] = decision
            if message.group is not None and message in self.channel.backlog:
                blocked.add(message.group)

    def _settle(self, message: Message[Raw], decision: Decision) -> None:
        self.health.record_decision(decision.is_outage, decision.delay)
        is_stored = (
            self.channel.receiver.retries_in_database and not decision.is_unstored
        )
        if decision.is_outage and not is_stored:
            self._pause_seconds = min(decision.delay, _MAX_PAUSE_SECONDS)
        self.channel.settle(message, decision)
        if self.channel.is_overloaded:  # the rest of a batch can then take minutes
            self._record_blockage()

    def _delivery_of(self, message: Message[Raw]) -> Delivery:
        if not message.is_suspect and not message.delivery.lost:
            return message.delivery
        receiver = self.channel.receiver
        isolates_all = self._isolation.loops == 1 and receiver.prefetch == 1
        return with_own_crashes(
            message,
            self.subscription.worker.deliveries,
            counts_exactly=receiver.records_attempts or isolates_all,
        )
