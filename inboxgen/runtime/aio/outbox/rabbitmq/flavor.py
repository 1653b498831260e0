"""Selects aio-pika as the client library."""

from logging import Logger

from ....outbox.brokers.aio_pika_client import WaveClient


def new_client(_log: Logger) -> WaveClient:
    """Return an unconnected client. aiormq itself logs a blocked connection."""
    return WaveClient()
