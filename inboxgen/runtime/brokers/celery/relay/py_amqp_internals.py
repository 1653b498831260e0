"""Makes Celery's connection to RabbitMQ wait through an alarm.

Celery's client, py-amqp, applies its timeouts to a blocked connection too, and discards
the alarm's reason. It has no setting for either, so this wraps its reads and writes.
"""

import socket
from contextlib import suppress
from functools import partial
from struct import pack
from typing import Any

from ...client_names import require_client_names
from ...rabbitmq.relay.alarm import Alarm

_METHOD_FRAME = 1
_HEARTBEAT_FRAME = 8
# The class and method ids of connection.blocked and connection.unblocked.
_BLOCKED = pack(">HH", 10, 60)
_UNBLOCKED = pack(">HH", 10, 61)
_REASON_OFFSET = len(_BLOCKED) + 1  # after the reason's length
_MISSED_HEARTBEATS = 3

_Frame = tuple[int, int, bytes]  # type, channel and payload


class AlarmWatcher:
    """Takes over the timeouts of an open py-amqp connection that has heartbeats."""

    def __init__(self, connection: Any, alarm: Alarm) -> None:
        _require_frame_methods(connection)
        self._connection = connection
        self._transport = connection.transport
        self._alarm = alarm
        # RabbitMQ still sends heartbeats during an alarm, unlike a dead connection.
        self._silence_seconds = _MISSED_HEARTBEATS * connection.heartbeat
        connection.blocking_read = self._read_and_dispatch
        connection.frame_writer = connection.frame_writer_cls(connection, self)
        # With py-amqp's value, Linux drops a connection whose buffer stays full.
        if option := getattr(socket, "TCP_USER_TIMEOUT", None):
            with suppress(OSError):  # not every kernel has the option
                self._transport.sock.setsockopt(socket.IPPROTO_TCP, option, 0)

    def check(self) -> None:
        """Exchange heartbeats, and raise if the connection is lost."""
        with suppress(TimeoutError):
            while True:
                self._connection.drain_events(timeout=0)
        self._connection.heartbeat_tick()

    def write(self, data: bytes) -> None:
        """Write for py-amqp. A large task can fill the socket's buffer in an alarm."""
        rest = memoryview(data)
        timeout = self._connection.write_timeout
        while rest:
            try:
                with self._transport.having_timeout(timeout) as stream:
                    written = stream.send(rest)
            except TimeoutError:
                self._wait_for_end_of_alarm()
            else:
                rest = rest[written:]

    def _is_blocked(self) -> bool:
        return self._alarm.reason is not None

    def _wait_for_end_of_alarm(self) -> None:
        """Raise TimeoutError unless RabbitMQ has announced an alarm."""
        while not self._is_blocked():
            self._read_during_write(0)
        while self._is_blocked():
            self._read_during_write(self._silence_seconds)

    def _read_during_write(self, timeout: float) -> None:
        # py-amqp must not get this frame: it might reply in the middle of ours.
        kind, _channel, payload = self._read(timeout)
        if kind != _HEARTBEAT_FRAME and not payload.startswith((_BLOCKED, _UNBLOCKED)):
            raise ConnectionError("RabbitMQ closed the channel or the connection")

    def _read_and_dispatch(self, timeout: float | None = None) -> object:
        is_poll = timeout == 0
        if self._is_blocked() and not is_poll:
            timeout = self._silence_seconds
        return self._connection.on_inbound_frame(self._read(timeout))

    def _read(self, timeout: float | None) -> _Frame:
        with self._transport.having_timeout(timeout):
            kind, channel, payload = self._transport.read_frame()
        if kind == _METHOD_FRAME and payload.startswith(_BLOCKED):
            self._alarm.begin(payload[_REASON_OFFSET:].decode(errors="replace"))
        elif kind == _METHOD_FRAME and payload.startswith(_UNBLOCKED):
            self._alarm.end()
        return kind, channel, payload


def _require_frame_methods(connection: Any) -> None:
    """Raise Unusable unless py-amqp has what AlarmWatcher replaces and calls."""
    require = partial(
        require_client_names, library="amqp", purpose="wait through a RabbitMQ alarm"
    )
    require(connection, "blocking_read", "on_inbound_frame", "transport")
    require(connection, "frame_writer", "frame_writer_cls", "write_timeout")
    require(connection.transport, "having_timeout", "read_frame", "sock")
