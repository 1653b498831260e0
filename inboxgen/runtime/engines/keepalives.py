"""Makes both ends of a connection give up on a host that has vanished.

Such a host closes nothing. By default, Linux then waits over two hours on an idle
connection, and about 15 minutes after sending. These limits apply to TCP, whose packets
the peer's kernel answers however long a statement or a handler takes.
"""

import os
import socket
import sys
from collections.abc import Generator
from contextlib import closing, contextmanager, suppress
from functools import partial
from typing import Any, NamedTuple

from sqlalchemy import Engine, event

from ..support.dialects import dialect_name
from .pooling import announced_pid
from .socket_internals import find_socket


class Limit(NamedTuple):
    """A TCP setting, with its names in libpq, PostgreSQL and the module `socket`."""

    value: int
    url_option: str
    server_setting: str
    socket_option: str


_IDLE = "TCP_KEEPALIVE" if sys.platform == "darwin" else "TCP_KEEPIDLE"
LIMITS = (
    Limit(15, "keepalives_idle", "tcp_keepalives_idle", _IDLE),  # seconds
    Limit(5, "keepalives_interval", "tcp_keepalives_interval", "TCP_KEEPINTVL"),
    Limit(3, "keepalives_count", "tcp_keepalives_count", "TCP_KEEPCNT"),
    # In milliseconds. No keepalive is sent while data waits to be acknowledged, so only
    # this ends such a wait. It also ends one for a peer whose buffer stays full.
    Limit(30_000, "tcp_user_timeout", "tcp_user_timeout", "TCP_USER_TIMEOUT"),
)
# A setting for the role or in the URL is deliberate, even if it is less strict.
_SERVER_SETTINGS = (
    "SELECT name, setting, pg_backend_pid() FROM pg_settings "
    "WHERE name ~ '^tcp_' AND source NOT IN ('user', 'database user', 'client')"
)


def detect_vanished_hosts(engine: Engine) -> None:
    """Apply the limits to each new connection, as far as its two ends support them."""
    if engine.url.query.get("keepalives") != "0":
        # This comes first, so that it also covers the other listeners' statements.
        event.listen(engine, "connect", partial(_limit_client, engine), insert=True)
    if dialect_name(engine.dialect) == "postgresql":
        event.listen(engine, "connect", partial(_limit_server, engine))


def _limit_client(engine: Engine, _connection: object, record: Any) -> None:
    found = find_socket(engine.driver, record.driver_connection)
    if found is None:
        return
    with suppress(OSError), _borrow(found) as tcp:
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for limit in LIMITS:
            option = getattr(socket, limit.socket_option, None)
            if option is None or limit.url_option in engine.url.query:
                continue
            with suppress(OSError):  # a Unix socket, or a system without the option
                if _exceeds(tcp.getsockopt(socket.IPPROTO_TCP, option), limit):
                    tcp.setsockopt(socket.IPPROTO_TCP, option, limit.value)


@contextmanager
def _borrow(found: socket.socket | int) -> Generator[socket.socket, None, None]:
    """Provide a socket for a descriptor, which stays open and keeps its mode."""
    if not isinstance(found, int):
        yield found
        return
    # With a default timeout, creating the object makes the descriptor non-blocking.
    was_blocking = sys.platform != "win32" and os.get_blocking(found)
    borrowed = socket.socket(fileno=found)
    try:
        yield borrowed
    finally:
        borrowed.detach()
        if sys.platform != "win32" and was_blocking:
            os.set_blocking(found, True)


def _limit_server(engine: Engine, connection: Any, record: Any) -> None:
    """Make PostgreSQL roll back the transaction of a client that has vanished.

    A server whose system lacks an option only logs that.
    """
    limits = {limit.server_setting: limit for limit in LIMITS}
    direct_pid = announced_pid(record.driver_connection)
    try:
        with closing(connection.cursor()) as cursor:
            cursor.execute(_SERVER_SETTINGS)
            changes = [
                f"set_config('{name}', '{limits[name].value}', false)"
                for name, setting, pid in cursor.fetchall()
                # Behind a pooler, the settings would affect other clients.
                if pid == direct_pid
                and name in limits
                and _exceeds(int(setting), limits[name])
            ]
            if changes:
                cursor.execute(f"SELECT {', '.join(changes)}")
    except engine.dialect.loaded_dbapi.Error:
        connection.rollback()  # The user may lack a privilege for pg_settings.
    else:
        connection.commit()


def _exceeds(current: int, limit: Limit) -> bool:
    """Return whether a setting is less strict than the limit, or is not set."""
    return not 0 < current <= limit.value
