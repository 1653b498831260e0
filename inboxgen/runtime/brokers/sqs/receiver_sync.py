# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Receives messages from Amazon SQS.

The worker extends a message's visibility timeout until it is settled. SQS counts every
receive toward the redrive limit, so the worker keeps a message during an outage.
"""

import time
from collections.abc import Sequence
from contextlib import ExitStack
from math import ceil
from typing import Any

from ...decoding.delivery import describe_error
from ...deliveries.counters import REASON_HEADER
from ...deliveries.decisions import Action, Decision
from ...worker.protocol import Message, Rejected, Subscription
from ...worker.receiver_sync import Receiver
from ..queue_limits import check_limits
from .client import LONG_POLL_SECONDS, error_code
from .flavor_sync import connect
from .lookup_sync import check_owner, find_queue
from .messages import Receipt, dead_letter_requests, read_message
from .queues import Queue
from .settings import SqsSettings

_MAX_ENTRIES = 10  # SQS's limit for one request
# Lengthens a running suspect's timeout by more than the interval between renewals.
_SUSPECT_FACTOR = 1.5

_FIFO_WINDOW = 120_000  # a FIFO queue looks for a free group among this many messages
_COUNTS = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"]


class Quotas:
    """Detects the quotas at which SQS stops delivering, although messages wait."""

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

    def find_reached(self, sqs: Any, queue: Queue, held: int) -> str | None:
        """Describe the quota that the queue has reached, if any, and the fix."""
        self.needs_short_poll = not queue.is_fifo
        if self._is_refused:
            return (
                f"queue {queue.name} has reached its quota of messages in flight. "
                "Fix the failures, or ask AWS to raise the quota."
            )
        is_waiting = queue.is_fifo and held and self._is_empty
        if is_waiting and _count_messages(sqs, queue) > _FIFO_WINDOW:
            return (
                f"SQS delivers only from the first {_FIFO_WINDOW} messages of queue "
                f"{queue.name}, and all of their groups are waiting. Fix the failures."
            )
        return None


class SqsReceiver(Receiver[Receipt]):
    """Reads one queue. It has its own client, so other long polls cannot delay it."""

    held_actions: tuple[Action, ...] = (Action.BACK_OFF,)
    counts_releases = True
    redelivers_groups = True
    _sqs: Any
    _queue: Queue

    def __init__(self, settings: SqsSettings, subscription: Subscription) -> None:
        super().__init__(subscription)
        self.renew_seconds = settings.visibility_seconds / 3
        self._suspect_seconds = ceil(_SUSPECT_FACTOR * settings.visibility_seconds)
        self._settings = settings
        self._resources = ExitStack()
        self._quotas = Quotas()

    @property
    def shared_resource(self) -> str:
        """The queue, whether it was given by name or by URL."""
        return f"queue {self._queue.path}"

    def open(self) -> None:
        """Find the queue, and compare its settings with the spec."""
        subscription = self.subscription
        client = connect(subscription.url, subscription.user_settings())
        self._sqs = self._resources.enter_context(client)
        queue = find_queue(self._sqs, subscription.source, self._settings)
        self._queue = queue
        check_owner(self._sqs, queue, subscription.owner)
        if self._must_hold_retries():
            self.held_actions = (Action.RETRY, Action.BACK_OFF)
        if queue.limits is not None:
            check_limits(queue.name, queue.limits, self._settings)
            max_failures = self._settings.deliveries.max_failures
            if queue.limits.has_spare_deliveries(max_failures):
                self.default_prefetch = _MAX_ENTRIES
        if self.prefetch == 1 and not subscription.prefetch:
            self._settings.log_once.info(
                "%s: taking one message at a time, because maxReceiveCount is unknown "
                "or below the failure limit plus 4. --prefetch overrides this.",
                queue.name,
            )

    def receive(self, limit: int, timeout: float) -> list[Message[Receipt]]:
        """Return waiting messages, using several requests for more than ten."""
        # SQS waits only whole seconds, and charges for each request.
        wait_seconds = LONG_POLL_SECONDS if timeout >= 1 else 0
        page = []
        if wait_seconds and self._quotas.needs_short_poll:
            page = self._receive_page(limit, 0)
        page = page or self._receive_page(limit, wait_seconds)
        if not page and not wait_seconds:
            time.sleep(timeout)
        messages = list(page)
        while len(page) == _MAX_ENTRIES and len(messages) < limit:
            if any(message.is_suspect for message in page):
                break  # further messages would only wait, and share its crash
            page = self._receive_page(limit - len(messages), 0)
            messages += page
        return messages

    def acknowledge(self, messages: Sequence[Message[Receipt]]) -> None:
        """Delete messages."""
        _raise_failures(self._call_in_batches(self._sqs.delete_message_batch, messages))

    def retry(self, message: Message[Receipt], decision: Decision) -> None:
        """Make a message visible again after the delay."""
        _raise_failures(self._set_visibility([message], ceil(decision.delay)))

    def dead_letter(self, message: Message[Receipt], decision: Decision) -> None:
        """Copy a message to the redrive policy's queue, and delete it."""
        if not message.raw.is_copied:  # this call is repeated if the deletion fails
            self._send_copy(message, str(decision.headers[REASON_HEADER]))
            message.raw.is_copied = True
        self.acknowledge([message])

    def release(self, messages: Sequence[Message[Receipt]]) -> None:
        """Make messages visible at once."""
        _raise_failures(self._set_visibility(messages, 0))

    def renew(self, messages: Sequence[Message[Receipt]]) -> None:
        """Extend the visibility timeouts."""
        seconds = self._settings.visibility_seconds
        visible_at = time.monotonic() + seconds
        late = [message for message in messages if message.raw.returns_late]
        others = [message for message in messages if message not in late]
        failures = self._set_visibility(others, seconds)
        failures |= self._set_visibility(late, self._suspect_seconds)
        # A group expires together, so that no message overtakes one that was lost.
        failed_groups = {message.group for message in failures} - {None}
        for message in messages:
            if message not in failures and message.group not in failed_groups:
                message.raw.visible_at = visible_at
        _raise_failures(failures)

    def find_reached_limit(self, held: int) -> str | None:
        """Report a quota that keeps SQS from delivering messages."""
        return self._quotas.find_reached(self._sqs, self._queue, held)

    def record_attempt(self, message: Message[Receipt]) -> None:
        """Hide a suspect for longer than the messages that would share its crash."""
        failures = self._set_visibility([message], self._suspect_seconds)
        message.raw.returns_late = not failures

    def finish_attempt(self, message: Message[Receipt], decision: Decision) -> None:
        """Go back to the usual timeout, in case the message is held."""
        message.raw.returns_late = False

    def owns(self, message: Message[Receipt]) -> bool:
        """Return whether the message is still hidden from other workers."""
        return time.monotonic() < message.raw.visible_at

    def close(self) -> None:
        """Close the client's connections."""
        self._resources.close()

    def _must_hold_retries(self) -> bool:
        if self._queue.is_fifo:
            # Returning a message would raise the receive count of its whole group.
            return True
        deliveries = self._settings.deliveries
        limits = self._queue.limits
        # SQS could move the message before it becomes a dead letter in the table.
        return deliveries.has_table and (
            limits is None or limits.preempts_worker(deliveries.max_failures)
        )

    def _receive_page(self, limit: int, wait_seconds: int) -> list[Message[Receipt]]:
        try:
            response = self._sqs.receive_message(
                QueueUrl=self._queue.url,
                MaxNumberOfMessages=min(limit, _MAX_ENTRIES),
                WaitTimeSeconds=wait_seconds,
                VisibilityTimeout=self._settings.visibility_seconds,
                MessageAttributeNames=["All"],
                MessageSystemAttributeNames=["All"],
            )
        except self._sqs.exceptions.OverLimit:
            # Reconnecting would release the held messages, and raise their counts.
            self._quotas.record_refusal()
            return []
        self._quotas.record_poll(wait_seconds, is_empty=not response.get("Messages"))
        visible_at = time.monotonic() + self._settings.visibility_seconds
        return [
            read_message(fields, self._queue, visible_at)
            for fields in response.get("Messages", [])
        ]

    def _send_copy(self, message: Message[Receipt], reason: str) -> None:
        url = self._queue.dead_letter_url
        if url is None:
            raise Rejected(
                f"{self._queue.name} needs a redrive policy for this message"
            )
        problem = ""
        for request in dead_letter_requests(message.raw.fields, self._queue, reason):
            try:
                response = self._sqs.send_message(QueueUrl=url, **request)
            except self._sqs.exceptions.ClientError as error:
                problem = describe_error(error)
                if error_code(error) != "InvalidParameterValue":
                    break  # the size is not the cause
            else:
                # The copy may have had no room for the attribute that names its source.
                self._settings.log.info(
                    "copied message %s from %s to %s as %s",
                    message.id,
                    self._queue.name,
                    url,
                    response["MessageId"],
                )
                return
        raise Rejected(f"cannot copy message {message.id} to {url}: {problem}")

    def _set_visibility(
        self, messages: Sequence[Message[Receipt]], seconds: int
    ) -> dict[Message[Receipt], str]:
        return self._call_in_batches(
            self._sqs.change_message_visibility_batch,
            messages,
            VisibilityTimeout=seconds,
        )

    def _call_in_batches(
        self, operation: Any, messages: Sequence[Message[Receipt]], **parameters: int
    ) -> dict[Message[Receipt], str]:
        """Apply a batch operation, and return the error of each message that failed."""
        failures: dict[Message[Receipt], str] = {}
        for start in range(0, len(messages), _MAX_ENTRIES):
            batch = messages[start : start + _MAX_ENTRIES]
            entries: list[dict[str, object]] = [
                {
                    "Id": str(index),
                    "ReceiptHandle": message.raw.fields["ReceiptHandle"],
                    **parameters,
                }
                for index, message in enumerate(batch)
            ]
            try:
                response = operation(QueueUrl=self._queue.url, Entries=entries)
            except self._sqs.exceptions.ClientError as error:
                failures |= dict.fromkeys(batch, describe_error(error))
                continue
            for entry in response.get("Failed", []):
                message = batch[int(entry["Id"])]
                failures[message] = f"{entry['Code']}: {entry.get('Message', '')}"
        return failures


def _raise_failures(failures: dict[Message[Receipt], str]) -> None:
    if failures:
        message, error = next(iter(failures.items()))
        raise Rejected(f"{len(failures)} failed, first message {message.id}: {error}")


def _count_messages(sqs: Any, queue: Queue) -> int:
    try:
        response = sqs.get_queue_attributes(QueueUrl=queue.url, AttributeNames=_COUNTS)
    except sqs.exceptions.ClientError:
        return 0  # the permission is optional
    attributes = response.get("Attributes", {})
    return sum(int(attributes.get(name, 0)) for name in _COUNTS)
