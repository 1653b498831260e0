"""Finds a connection's socket, for which most drivers have no public name.

This is the only module with private names of the MySQL and MariaDB drivers. No
guarantee depends on them. Without the socket, a connection keeps the operating system's
timeouts, and can wait much longer for a server that has vanished.
"""

from collections.abc import Callable
from contextlib import suppress
from socket import socket
from typing import Any

from ..databases.asyncpg_internals import asyncpg_socket
from ..databases.pg8000_internals import pg8000_socket

# These drivers are missing because they hide their socket: those for SQL Server, and
# mysql-connector's C extension.
_SOCKETS: dict[str, Callable[[Any], socket | int | None]] = {
    "aiomysql": lambda driver: driver._writer.get_extra_info("socket"),
    "asyncmy": lambda driver: driver._transport.get_extra_info("socket"),
    "asyncpg": asyncpg_socket,
    # The public property `socket` would close the descriptor a second time.
    "mariadbconnector": lambda driver: driver._get_socket(),
    "mysqlconnector": lambda driver: driver._socket.sock,
    "mysqldb": lambda driver: driver.fileno(),
    "pg8000": pg8000_socket,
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
