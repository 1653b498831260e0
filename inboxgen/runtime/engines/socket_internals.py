"""Finds a connection's socket and process id, which most drivers keep private.

No guarantee depends on them. Without the socket, a connection keeps the operating
system's timeouts, and can wait much longer for a server that has vanished.
"""

from collections.abc import Callable
from contextlib import suppress
from socket import socket
from typing import Any

# These drivers are missing because they hide their socket: those for SQL Server, and
# mysql-connector's C extension.
_SOCKETS: dict[str, Callable[[Any], socket | int | None]] = {
    "aiomysql": lambda driver: driver._writer.get_extra_info("socket"),
    "asyncmy": lambda driver: driver._transport.get_extra_info("socket"),
    "asyncpg": lambda driver: driver._transport.get_extra_info("socket"),
    # The public property `socket` would close the descriptor a second time.
    "mariadbconnector": lambda driver: driver._get_socket(),
    "mysqlconnector": lambda driver: driver._socket.sock,
    "mysqldb": lambda driver: driver.fileno(),
    "pg8000": lambda driver: driver._usock,
    "psycopg": lambda driver: driver.fileno(),
    "psycopg2": lambda driver: driver.fileno(),
    "pymysql": lambda driver: driver._sock,
}


def find_socket(driver_name: str, driver: object) -> socket | int | None:
    """Return the socket of a driver's connection, or its descriptor, or None."""
    if find := _SOCKETS.get(driver_name):
        with suppress(AttributeError):
            return find(driver)
    return None


def pg8000_pid(driver: object) -> int:
    """Return the process id that the server announced, or 0 if it is unknown."""
    return int.from_bytes(getattr(driver, "_backend_key_data", b"")[:4])
