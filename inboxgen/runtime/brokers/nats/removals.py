"""Reports messages that a stream removed before a durable consumer read them."""

from logging import Logger
from typing import Any

from .durables import Durable, filters_of


class RemovalWatch:
    """Looks for gaps in what a durable consumer delivers.

    A first delivery to any worker raises both the stream's and the consumer's sequence
    by one. If the first gains on the second, messages are missing. A redelivery raises
    only the second, so it can hide a missing message, but cannot cause a report.
    """

    def __init__(self, durable: Durable, log: Logger) -> None:
        self._durable = durable
        self._log = log
        self._previous: tuple[int, int] | None = None

    def observe(self, stream_sequence: int, consumer_sequence: int) -> None:
        """Compare a position of the durable consumer with the previous one."""
        previous, self._previous = self._previous, (stream_sequence, consumer_sequence)
        if previous is None:
            return
        deliveries = consumer_sequence - previous[1]
        removed = stream_sequence - previous[0] - deliveries
        if removed > 0 and deliveries >= 0:  # it is negative after a reset
            self._log.error(
                "%s: %s messages were removed before %s read them",
                self._durable.stream,
                removed,
                self._durable.name,
            )


def watch_removals(
    durable: Durable, stream: dict[str, Any], consumer: dict[str, Any], log: Logger
) -> RemovalWatch | None:
    """Report what is missing already. Return None if a gap would prove no loss."""
    policy = consumer["config"]["deliver_policy"]
    if (
        not durable.keeps_acknowledged
        or stream["config"].get("allow_msg_schedules")  # each is removed when it is due
        or filters_of(consumer["config"])
        or policy == "last_per_subject"
    ):
        return None
    watch = RemovalWatch(durable, log)
    last = consumer["delivered"]
    # A consumer that has delivered nothing has not lost what precedes its start.
    if last["consumer_seq"]:
        watch.observe(last["stream_seq"], last["consumer_seq"])
    if last["consumer_seq"] or policy == "all":
        start = max(last["stream_seq"], stream["state"]["first_seq"] - 1)
        watch.observe(start, last["consumer_seq"])
    return watch
