"""Detects the quotas at which SQS stops delivering, although messages are waiting."""

from typing import Any

from .queues import Queue

_FIFO_WINDOW = 120_000  # a FIFO queue looks for a free group among this many messages
_COUNTS = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]


class Quotas:
    """Follows the polls of one receiver."""

    def __init__(self) -> None:
        # With too many messages in flight, a standard queue refuses a short poll. A
        # long poll just returns nothing.
        self.needs_short_poll = False
        self._is_refused = False
        self._is_empty = False

    def record_refusal(self) -> None:
        """Record the error OverLimit."""
        self._is_refused = True
        self.needs_short_poll = False

    def record_poll(self, wait_seconds: int, *, is_empty: bool) -> None:
        """Record a poll that SQS has answered."""
        self._is_empty = is_empty
        if not wait_seconds or not is_empty:
            self._is_refused = False
            self.needs_short_poll = False

    async def find_reached(self, sqs: Any, queue: Queue, held: int) -> str | None:
        """Describe the quota that the queue has reached, if any, and the fix."""
        self.needs_short_poll = not queue.is_fifo
        if self._is_refused:
            return (
                f"queue {queue.name} has reached its quota of messages in flight. "
                "Fix the failures, or ask AWS to raise the quota."
            )
        is_waiting = queue.is_fifo and held and self._is_empty
        if is_waiting and await _count_messages(sqs, queue) > _FIFO_WINDOW:
            return (
                f"SQS delivers only from the first {_FIFO_WINDOW} messages of queue "
                f"{queue.name}, and all of their groups are waiting. Fix the failures."
            )
        return None


async def _count_messages(sqs: Any, queue: Queue) -> int:
    try:
        response = await sqs.get_queue_attributes(
            QueueUrl=queue.url, AttributeNames=_COUNTS
        )
    except sqs.exceptions.ClientError:
        return 0  # the permission is optional
    attributes = response.get("Attributes", {})
    return sum(int(attributes.get(name, 0)) for name in _COUNTS)
