"""A proxy that makes each round trip to a server take 1 ms, as over a network.

It runs in its own process and sleeps while it waits, so it takes little CPU time from the processes that are measured.
"""

import multiprocessing
import socket
from collections import deque
from contextlib import contextmanager, suppress
from select import select
from statistics import median
from time import perf_counter

import psycopg

ROUND_TRIP_SECONDS = 0.001
LOOPBACK = "Loopback"
DELAYED = "1 ms"


def _time_postgresql(url):
    durations = []
    with psycopg.connect(url.render_as_string(hide_password=False)) as connection:
        for _ in range(300):
            started = perf_counter()
            connection.pgconn.exec_(b"")  # an empty query, sent by libpq itself
            durations.append(perf_counter() - started)
    return median(durations)


@contextmanager
def routes_to(server, time_round_trip=_time_postgresql):
    """Yield the host and port of each route to the server at this URL, and print their round trips.

    For a server other than PostgreSQL, pass a function that returns the seconds of a round trip to a URL.
    """
    context = multiprocessing.get_context("spawn")
    delay = context.RawValue("d", ROUND_TRIP_SECONDS)
    address = server.host, server.port or 5432
    with socket.create_server(("127.0.0.1", 0)) as listener:
        proxy = context.Process(target=_forward, args=(listener, address, delay), daemon=True)
        proxy.start()
        addresses = {LOOPBACK: address, DELAYED: listener.getsockname()}
    routes = {name: {"host": host, "port": port} for name, (host, port) in addresses.items()}
    try:
        # The server, the proxy and waking up take time too, so the delay is only the rest.
        overhead = time_round_trip(server.set(**routes[DELAYED])) - delay.value
        delay.value = max(0, ROUND_TRIP_SECONDS - overhead)
        direct, delayed = (1000 * time_round_trip(server.set(**route)) for route in routes.values())
        print(f"A round trip takes {direct:.2f} ms on loopback, and {delayed:.2f} ms through the proxy.", flush=True)
        yield routes
    finally:
        proxy.kill()
        proxy.join()


def _forward(listener, server_address, delay):
    """Pass on requests at once, and each part of a reply `delay.value` seconds after it has arrived."""
    targets = {}  # by the socket that is read
    clients = set()
    replies = deque()  # the time at which each is due, its client, and its data
    while True:
        # Unlike poll and epoll, select does not round its timeout up to milliseconds.
        timeout = max(0, replies[0][0] - perf_counter()) if replies else None
        for source in select([listener, *targets], [], [], timeout)[0]:
            if source is listener:
                client, server = listener.accept()[0], socket.create_connection(server_address)
                for end in (client, server):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                targets |= {client: server, server: client}
                clients.add(client)
                continue
            data = _receive(source)
            if source in clients:
                _send(targets[source], data)
            else:
                replies.append((perf_counter() + delay.value, targets[source], data))
            if not data:  # the sockets are closed when neither direction refers to them
                del targets[source]
                clients.discard(source)
        while replies and replies[0][0] <= perf_counter():
            _send(*replies.popleft()[1:])


def _receive(source):
    try:
        return source.recv(1 << 16)
    except ConnectionError:
        return b""


def _send(target, data):
    """Send data, or the end of the stream if there is none."""
    with suppress(OSError):  # the other side has gone
        if data:
            target.sendall(data)
        else:
            target.shutdown(socket.SHUT_WR)
