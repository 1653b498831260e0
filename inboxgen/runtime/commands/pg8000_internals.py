"""Reads a pg8000 connection's process id and socket, which have no public names.

No guarantee depends on them. Without the id, the connection is treated as a pooler's.
Without the socket, the connect timeout also limits statements.
"""


def pg8000_pid(connection: object) -> int:
    """Return the process id that the server announced, or 0 if it is unknown."""
    return int.from_bytes(getattr(connection, "_backend_key_data", b"")[:4])


def end_pg8000_timeout(connection: object, _record: object) -> None:
    """Remove the connect timeout, which pg8000 would also apply to every statement."""
    if socket := getattr(connection, "_usock", None):
        socket.settimeout(None)
