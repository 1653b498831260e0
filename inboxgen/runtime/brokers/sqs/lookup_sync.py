# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Looks up an SQS queue, its limits and its dead-letter queue."""

import re
from typing import Any

from ...deliveries.decisions import Unusable
from ...worker.protocol import SEPARATE_QUEUES, SharedSource
from ..queue_limits import report_unchecked
from .client import error_code
from .queues import Queue, read_queue
from .settings import SqsSettings

_QUEUE_URL = re.compile(r"https?://[^/@]+(/[\w.-]+){2,}/?")
_OWNER_TAG = "inbox-owner"


def find_queue(sqs: Any, source: str, settings: SqsSettings) -> Queue:
    """Return the queue that has the name or URL `source`."""
    try:
        queue = _describe(sqs, _url_of(sqs, source))
    except sqs.exceptions.QueueDoesNotExist:
        raise Unusable(
            f"there is no queue {source} in {sqs.meta.region_name}. "
            "Check the name and the region. For another account's queue, pass its URL."
        ) from None
    if not settings.deliveries.has_table:
        _require_dead_letter_queue(sqs, queue)
    elif queue.limits is None:
        report_unchecked(queue.url, "sqs:GetQueueAttributes is denied", settings)
    return queue


def check_owner(sqs: Any, queue: Queue, owner: str) -> None:
    """Raise SharedSource if a tag reserves the queue for another consumer."""
    try:
        response = sqs.list_queue_tags(QueueUrl=queue.url)
    except sqs.exceptions.ClientError:
        return  # the permission is optional, and never applies to another account
    tagged = response.get("Tags", {}).get(_OWNER_TAG, owner)
    if tagged != owner:
        fix = f"{SEPARATE_QUEUES} Or correct the queue's tag {_OWNER_TAG}."
        raise SharedSource(tagged, owner, f"queue {queue.name}", fix)


def _url_of(sqs: Any, source: str) -> str:
    if _QUEUE_URL.fullmatch(source):
        return source.rstrip("/")
    if ":" in source or "/" in source:
        raise Unusable(
            "a queue must be given by its name, or by a URL of the form "
            "https://sqs.REGION.amazonaws.com/ACCOUNT/NAME"
        )
    response = sqs.get_queue_url(QueueName=source)
    return str(response["QueueUrl"])


def _describe(sqs: Any, url: str) -> Queue:
    try:
        response = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])
    except sqs.exceptions.ClientError as error:
        if error_code(error) != "AccessDenied":
            raise
        return Queue(url)
    return read_queue(url, response.get("Attributes", {}))


def _require_dead_letter_queue(sqs: Any, queue: Queue) -> None:
    if queue.limits is None:
        raise Unusable(
            f"cannot read the redrive policy of {queue.url}. "
            "Allow sqs:GetQueueAttributes."
        )
    if queue.dead_letter_arn is None:
        raise Unusable(
            f"{queue.url} has no redrive policy, so there is no queue for its dead "
            "letters. Add one, or set `dead_letters` in the spec."
        )
    account, name = queue.dead_letter_arn.split(":")[-2:]
    try:
        sqs.get_queue_url(QueueName=name, QueueOwnerAWSAccountId=account)
    except sqs.exceptions.QueueDoesNotExist:
        raise Unusable(
            f"cannot find the dead-letter queue {name}. "
            "Create it or correct the redrive policy, and allow sqs:GetQueueUrl on it."
        ) from None
    except sqs.exceptions.ClientError as error:
        if error_code(error) != "AccessDenied":
            raise
