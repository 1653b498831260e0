# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Detects a queue that another process is consuming for a different consumer.

AMQP cannot list a queue's consumers. Instead, each worker subscribes to an empty queue,
`<queue>.owner`, which has the consumer's name in an argument. RabbitMQ rejects a
declaration with another name, and deletes that queue when its last worker disconnects.
"""

import re
from logging import Logger
from time import monotonic
from urllib.parse import quote, unquote

from ...worker.protocol import SEPARATE_QUEUES, SharedSource, Subscription
from .amqp import ChannelError
from .flavor_sync import Client

# RabbitMQ only compares the arguments that it knows. This one can hold any text.
_OWNER_ARGUMENT = "x-dead-letter-routing-key"
_CURRENT_OWNER = re.compile(r"but current is '(?P<name>[^']*)'")
_UNCHECKED = "cannot check for other consumers of %s: %s"
# An auto-delete queue would remain if its worker stopped before subscribing.
_EXPIRY_MILLISECONDS = 60_000
# A classic queue does not answer while its only node is down. A worker opens its
# connections one after the other, so only the first may wait for that timeout.
_SKIP_SECONDS = 60
_skipped_until: dict[str, float] = {}  # by broker URL


def claim_queue(client: Client, subscription: Subscription, log: Logger) -> None:
    """Reserve the subscription's queue while connected, or raise SharedSource."""
    queue, owner = subscription.source, subscription.owner
    if monotonic() < _skipped_until.get(subscription.url, 0):
        log.info(_UNCHECKED, queue, "an earlier check timed out")
        return
    arguments = {
        "x-queue-type": "classic",
        "x-expires": _EXPIRY_MILLISECONDS,
        "x-dead-letter-exchange": "",
        _OWNER_ARGUMENT: quote(owner),
    }
    try:
        client.hold(f"{queue}.owner", arguments)
    except TimeoutError:
        _skipped_until[subscription.url] = monotonic() + _SKIP_SECONDS
        log.warning(_UNCHECKED, queue, f"the node of {queue}.owner did not respond")
    except ChannelError as error:
        reply = str(error)
        if f"inequivalent arg '{_OWNER_ARGUMENT}'" not in reply:
            log.info(_UNCHECKED, queue, reply)  # the permission is optional
            return
        current = _CURRENT_OWNER.search(reply)  # a long reply is truncated
        other = unquote(current["name"]) if current else "(unknown)"
        raise SharedSource(other, owner, f"queue {queue}", SEPARATE_QUEUES) from None
