"""Selects aio-pika as the client library."""

from logging import Logger

from .aio_pika_client import Client, header_size
from .placeholder_ids import PlaceholderIdConverter as Converter

__all__ = ["Client", "Converter", "header_size", "new_client"]


def new_client(_log: Logger) -> Client:
    """Return an unconnected client. aiormq itself logs a blocked connection."""
    return Client()
