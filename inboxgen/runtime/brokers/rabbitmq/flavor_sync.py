"""Selects pika as the client library."""

from logging import Logger

from .conversion import Converter
from .pika_client import Client, header_size

__all__ = ["Client", "Converter", "header_size", "new_client"]


def new_client(log: Logger) -> Client:
    """Return an unconnected client, which logs it if RabbitMQ blocks its connection."""
    return Client(log)
