"""Opens the connection on which a task publishes its retry.

Without a timeout, a silent connection to RabbitMQ blocks the process forever. The
timeout is suspended during an alarm. RabbitMQ reads a blocked connection's message
afterwards even if the client has left, so each new attempt would add a copy.
A time limit that ends the wait can still add one, and a task of several megabytes can
be requeued instead of waiting.
"""

import socket
from contextlib import suppress
from typing import Any

CONFIRM_SECONDS = 10
HEARTBEAT_SECONDS = 60
_MISSED_HEARTBEATS = 3


def retry_connection(app: Any) -> Any:
    """Return a new connection to the broker. Other brokers ignore its options."""
    options = {
        "confirm_publish": True,  # otherwise RabbitMQ can silently lose a retry
        "heartbeat": HEARTBEAT_SECONDS,
        "on_open": _set_timeouts,
    }
    return app.connection_for_write(transport_options=options)


def _set_timeouts(connection: Any) -> None:
    """Limit each wait of a py-amqp connection that has just opened."""

    def wait_for_replies() -> None:
        connection.sock.settimeout(CONFIRM_SECONDS)

    def wait_for_heartbeats(_reason: str) -> None:
        # RabbitMQ still sends them during an alarm, unlike a dead connection.
        connection.sock.settimeout(_MISSED_HEARTBEATS * connection.heartbeat)

    connection.on_blocked = wait_for_heartbeats
    connection.on_unblocked = wait_for_replies
    wait_for_replies()
    # With py-amqp's value, Linux drops a blocked connection that has unsent data.
    if option := getattr(socket, "TCP_USER_TIMEOUT", None):
        with suppress(OSError):  # not every kernel has the option
            connection.sock.setsockopt(socket.IPPROTO_TCP, option, 0)
