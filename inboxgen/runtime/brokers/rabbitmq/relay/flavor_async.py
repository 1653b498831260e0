"""Selects aio-pika as the client library."""

from logging import Logger

from .aio_pika_client import WaveClient


def new_client(log: Logger) -> WaveClient:
    """Return an unconnected client, which logs it if RabbitMQ blocks its connection."""
    return WaveClient(log)
