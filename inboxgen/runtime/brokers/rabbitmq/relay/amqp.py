"""Converts the outbox's messages for RabbitMQ."""

import re

from ....outbox.message import OutgoingMessage
from ..amqp import Content

_PERSISTENT = 2


def address_of(message: OutgoingMessage) -> tuple[str, str]:
    """Return the exchange and routing key of `EXCHANGE/ROUTING_KEY` or `QUEUE`."""
    exchange, slash, routing_key = message.to.partition("/")
    return (exchange, routing_key) if slash else ("", message.to)


def content_of(message: OutgoingMessage) -> Content:
    """Return the body, headers and properties to publish."""
    properties = {
        "message_id": message.id,
        "type": message.type,
        "content_type": "application/json",
        "delivery_mode": _PERSISTENT,
    }
    return Content(message.body, _headers_of(message), properties)


def _headers_of(message: OutgoingMessage) -> dict[str, str]:
    """Give a CloudEvent's attributes AMQP's prefix. They are stored with Kafka's."""
    if "ce_specversion" not in message.headers:
        return message.headers
    return {
        re.sub("^ce_", "cloudEvents_", name): value
        for name, value in message.headers.items()
    }
