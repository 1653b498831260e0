"""Run a guide's worker on RabbitMQ, as a reader does in a second terminal."""

import signal
from contextlib import closing, contextmanager

import pytest

from tests.brokers.transport.workers import wait_until


@contextmanager
def worker(terminal, command, queue):
    """Start the worker, wait until it consumes, and stop it with Ctrl+C afterwards."""
    process = terminal.start(command)
    try:
        wait_until(lambda: process.poll() is not None or has_consumer(queue), "a running worker")
        assert process.poll() is None
        yield
        process.send_signal(signal.SIGINT)
        assert process.wait(timeout=60) == 0
    finally:
        process.kill()
        process.wait()


def has_consumer(queue):
    errors = pytest.importorskip("pika.exceptions")
    try:
        with closing(queue.connection.channel()) as channel:
            return channel.queue_declare(queue.name, passive=True).method.consumer_count > 0
    except errors.ChannelClosedByBroker:  # The queue does not exist yet.
        return False
