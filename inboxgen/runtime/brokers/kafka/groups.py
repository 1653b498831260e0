"""Reads and commits a consumer group's offsets in one topic."""

import faulthandler
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager
from datetime import datetime
from functools import partial
from threading import Event, Lock, Thread
from time import sleep
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, TopicPartition

from .checkpoints import Checkpoint
from .retries import is_transient, retry
from .settings import KafkaSettings
from .topics import Topic

_Listener = Callable[[list[TopicPartition]], None]
_LEAVE_SECONDS = 0.1  # usually long enough for a closing client to leave its group
_REQUIRED_SETTINGS = {"enable.auto.commit": False, "enable.partition.eof": True}
REBALANCE_ERRORS = (
    "REBALANCE_IN_PROGRESS",
    "ILLEGAL_GENERATION",
    "UNKNOWN_MEMBER_ID",
    "STALE_MEMBER_EPOCH",
    "_ASSIGNMENT_LOST",
)
# If an outage interrupts the request for the topic's metadata, librdkafka does not join
# the group until its next periodic refresh. By default, that takes five minutes.
_DEFAULT_SETTINGS = {"topic.metadata.refresh.interval.ms": 30_000}

FROZEN_SECONDS = 20
_STDERR = 2  # sys.stderr may have been replaced by an object without a descriptor

# A process has only one faulthandler timer, so simultaneous blocks share it.
_lock = Lock()
_blocks: set[Event] = set()


class Group:
    """A Kafka consumer, which need not have joined its group. Its methods block."""

    def __init__(
        self,
        topic: Topic,
        config: dict[str, Any],
        settings: KafkaSettings,
        owner: str = "",
    ) -> None:
        self.topic = topic
        self.name = str(config["group.id"])
        self.owner = owner  # the inbox and consumer that commit the offsets
        self.consumer: Any = Consumer(_DEFAULT_SETTINGS | config | _REQUIRED_SETTINGS)
        self.is_subscribed = False
        self.settings = settings

    def subscribe(
        self, *, on_assign: _Listener, on_revoke: _Listener, on_lost: _Listener
    ) -> None:
        """Join the group. The listeners are called in a poll, but not by close()."""
        self.consumer.subscribe(
            [self.topic.name],
            on_assign=partial(self._notify, on_assign),
            on_revoke=partial(self._notify, on_revoke),
            on_lost=partial(self._notify, on_lost),
        )
        self.is_subscribed = True

    def commit(
        self, checkpoints: dict[int, Checkpoint], topic_id: str | None = None
    ) -> None:
        """Commit in one request, by default with the topic's present id."""
        offsets = self._offsets(checkpoints, topic_id or self.topic.id)
        if self.is_subscribed:
            results = self.consumer.commit(offsets=offsets, asynchronous=False)
        else:  # the consumer would send its group.instance.id, and could be fenced
            results = self.topic.set_offsets(self.name, offsets)
        _checked(results)

    def commit_within(self, checkpoints: dict[int, Checkpoint], seconds: float) -> bool:
        """Commit as a member, and return whether Kafka has confirmed that in time.

        The client has no timeout for a commit, but it has one for reading offsets. The
        coordinator answers the two requests in order.
        """
        offsets = self._offsets(checkpoints, self.topic.id)
        self.consumer.commit(offsets=offsets, asynchronous=True)
        try:
            stored = self.read_offsets(checkpoints, seconds)
        except KafkaException as error:
            if is_transient(error.args[0]):
                return False
            stored = []
        if _contents(stored) != _contents(offsets):
            self.commit(checkpoints)  # raises the reason
        return True

    def read_offsets(
        self, numbers: Iterable[int], timeout: float
    ) -> list[TopicPartition]:
        """Ask the coordinator once for the committed offsets."""
        partitions = [TopicPartition(self.topic.name, number) for number in numbers]
        return _checked(self.consumer.committed(partitions, timeout))

    def checkpoints(self, numbers: Iterable[int]) -> dict[int, Checkpoint]:
        """Return what the group has committed for these partitions."""
        return _contents(retry(partial(self.read_offsets, list(numbers))))

    def skip(self, skipped: dict[int, range]) -> None:
        """Commit the end of each partition's range, and log what that skips."""
        if not skipped:
            return
        self.commit(
            {number: Checkpoint(offsets.stop) for number, offsets in skipped.items()}
        )
        for number, offsets in skipped.items():
            if offsets:
                self.settings.log.warning(
                    "group %s skips offsets %s to %s of %s/%s, because it has no "
                    "offset there and auto.offset.reset is latest",
                    self.name,
                    offsets[0],
                    offsets[-1],
                    self.topic.name,
                    number,
                )

    def stored_offsets(self, number: int) -> range:
        """Return the offsets from a partition's first to its last readable record."""
        partition = TopicPartition(self.topic.name, number)
        return range(*retry(partial(self.consumer.get_watermark_offsets, partition)))

    def end_offset(self, number: int) -> int:
        """Return the offset that follows a partition's last readable record."""
        return self.stored_offsets(number).stop

    def first_offset(self, number: int, after: datetime | None = None) -> int:
        """Return the offset of the first record, or the first with a later timestamp.

        If there is none, return the end offset.
        """
        milliseconds = (
            OFFSET_BEGINNING if after is None else int(1000 * after.timestamp()) + 1
        )
        query = TopicPartition(self.topic.name, number, milliseconds)
        found = retry(
            lambda timeout: _checked(self.consumer.offsets_for_times([query], timeout))
        )
        offset = int(found[0].offset)
        return offset if offset >= 0 else self.end_offset(number)

    def close(self) -> None:
        """Leave the group. If that freezes the interpreter, end the process."""
        self.is_subscribed = False
        with exiting_if_frozen():  # see _notify
            self.consumer.close()

    def _notify(
        self, listener: _Listener, _consumer: object, partitions: list[TopicPartition]
    ) -> None:
        if self.is_subscribed:
            listener(partitions)
        else:
            # If a rebalance began after the last poll, librdkafka leaves the group
            # without waiting for this callback. The client changes its assignment when
            # the callback returns, and hangs with the GIL held if the two coincide.
            sleep(_LEAVE_SECONDS)

    def _offsets(
        self, checkpoints: dict[int, Checkpoint], topic_id: str
    ) -> list[TopicPartition]:
        offsets: list[TopicPartition] = []
        for number, checkpoint in checkpoints.items():
            metadata = checkpoint.metadata(topic_id, self.owner, self.settings.epoch)
            offsets.append(
                TopicPartition(self.topic.name, number, checkpoint.offset, metadata)
            )
        return offsets


def _contents(offsets: list[TopicPartition]) -> dict[int, Checkpoint]:
    return {entry.partition: Checkpoint.parse(entry) for entry in offsets}


def _checked(results: list[TopicPartition]) -> list[TopicPartition]:
    """Return the results, or raise the first error among them."""
    for result in results:
        if result.error is not None:
            raise KafkaException(result.error)
    return results


@contextmanager
def exiting_if_frozen() -> Generator[None, None, None]:
    """Print all stacks and exit with code 1 if the interpreter freezes in the block.

    The Kafka client can hang while it holds the GIL. No Python code can run then, not
    even a signal handler, but faulthandler's timer can. A thread keeps resetting that
    timer, so a call that only waits for Kafka may take any time.

    The process has only one such timer, so closing a client cancels the application's
    own `dump_traceback_later()`, or pytest's `faulthandler_timeout`.
    """
    ended = Event()
    try:
        with _lock:
            _blocks.add(ended)
            _reset_timer()
        Thread(target=_keep_resetting, args=(ended,), daemon=True).start()
        yield
    finally:
        ended.set()
        with _lock:
            _blocks.discard(ended)
            _reset_timer()


def _keep_resetting(ended: Event) -> None:
    while not ended.wait(FROZEN_SECONDS / 20):
        with _lock:
            _reset_timer()


def _reset_timer() -> None:
    if _blocks:
        faulthandler.dump_traceback_later(FROZEN_SECONDS, exit=True, file=_STDERR)
    else:
        faulthandler.cancel_dump_traceback_later()
