"""Loopback ports for private servers."""

import random
import socket
from contextlib import suppress

# Below the ephemeral range, so that no outgoing connection takes the port of a node while it is stopped.
_PORTS = range(10000, 24000)


def unused_ports(count):
    ports = set()
    while len(ports) < count:
        port = random.SystemRandom().choice(_PORTS)
        with suppress(OSError), socket.create_server(("127.0.0.1", port)):
            ports.add(port)
    return ports


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
