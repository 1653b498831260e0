"""Converts the outbox's messages for RabbitMQ, and describes its rejections."""

from ...brokers.rabbitmq.amqp import Content
from ..message import OutgoingMessage
from .wire import CONTENT_TYPE, headers_of

UNROUTABLE = "unroutable: create the queue, or bind one to the exchange"
REJECTED = "rejected by a queue that is full or unavailable"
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
        "content_type": CONTENT_TYPE,
        "delivery_mode": _PERSISTENT,
    }
    return Content(message.body, headers_of(message, "cloudEvents_"), properties)
