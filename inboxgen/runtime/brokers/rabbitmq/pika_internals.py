"""Uses private names for what pika's thread-safe connection does not offer.

It exposes neither the results of the handshake nor why the broker closed a channel.

pika never closes a connection's I/O loop, which has a socket pair. If the broker does
not answer, it also leaves the TCP socket to the garbage collector. Until then, the
broker keeps the connection's unacknowledged messages from other workers.
"""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from threading import Lock
from typing import Any

import pika

from ..client_names import require_client_names
from .amqp import TIMEOUT_SECONDS

_closing = Lock()  # two threads can close the same connection


def open_connection(parameters: Any) -> Any:
    """Return an open connection, or raise pika's error."""
    # This timeout closes the socket, so it must expire before the constructor's.
    requested = parameters.stack_timeout or TIMEOUT_SECONDS
    parameters.stack_timeout = min(requested, TIMEOUT_SECONDS)
    failed: list[Any] = []

    def on_error(adapter: Any, _error: object) -> None:
        failed.append(adapter)

    try:
        return pika.Connection(
            parameters, on_open_error_callback=on_error, timeout=TIMEOUT_SECONDS + 1
        )
    finally:
        for adapter in failed:
            adapter.ioloop.close()


def read_handshake(connection: Any) -> tuple[str, int]:
    """Return the server's version and the frame size, or raise Unusable."""
    purpose = "read RabbitMQ's version and frame size"
    require_client_names(connection, "_connection", library="pika", purpose=purpose)
    adapter = connection._connection
    return adapter.server_properties["version"], adapter.params.frame_max


def watch_for_close(
    connection: Any, channel: Any, on_close: Callable[[object, Exception], None]
) -> None:
    """Have `on_close` called with the channel and the reason, or raise Unusable."""
    purpose = "learn why RabbitMQ rejected a message"
    require_client_names(channel, "_channel", library="pika", purpose=purpose)
    watch = partial(channel._channel.add_on_close_callback, on_close)
    connection.add_callback_threadsafe(watch)


def close_connection(connection: Any, seconds: float) -> None:
    """Close a connection, which may be lost or closed already, and its sockets."""
    connection.close(seconds)
    # pika has no public way to do this. If the names change, closing must still work.
    with suppress(AttributeError):
        thread = connection._ioloop_thread
        thread.join(seconds)
        if thread.is_alive():
            return
        adapter = connection._connection
        with _closing:
            adapter.ioloop.close()
            if adapter._transport is not None:
                adapter._transport._close_and_finalize()
