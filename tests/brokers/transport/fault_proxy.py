"""A TCP proxy that injects network faults."""

import socket
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from threading import Lock, Thread
from urllib.parse import urlsplit


class FaultProxy:
    """Forwards connections from a loopback port to a server."""

    def __init__(self, host: str, port: int) -> None:
        self._server = host, port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]
        self.rejected = 0  # the number of connections that arrived during an outage
        self._sockets: list[socket.socket] = []
        self._silenced: set[socket.socket] = set()
        self._is_down = False
        self._lock = Lock()
        Thread(target=self._accept, daemon=True).start()

    def over(self, url: str) -> str:
        """Return the server's URL with the proxy's address."""
        host, port = self._server
        return url.replace(f"{host}:{port}", f"127.0.0.1:{self.port}")

    def cut(self) -> None:
        """Close every open connection. New connections work."""
        with self._lock:
            while self._sockets:
                _shut_down(self._sockets.pop())

    def silence(self) -> None:
        """Discard the data of every open connection, without ever closing the client's side. New connections work."""
        with self._lock:
            self._silenced.update(self._sockets)

    @contextmanager
    def outage(self) -> Iterator[None]:
        """Close every open connection, and reject new ones until the block ends."""
        self._is_down = True
        self.cut()
        try:
            yield
        finally:
            self._is_down = False

    def rewrite(self, data: bytes, to_client: bool) -> bytes:
        """Return the bytes to forward in place of `data`."""
        return data

    def close(self) -> None:
        _shut_down(self._listener)
        self._listener.close()
        self.cut()

    def _accept(self) -> None:
        with suppress(OSError):  # the listener was closed
            while True:
                client, _ = self._listener.accept()
                with self._lock:
                    self._connect(client)

    def _connect(self, client: socket.socket) -> None:
        server = None
        if not self._is_down:
            with suppress(OSError):
                server = socket.create_connection(self._server)
        if server is None:
            self.rejected += 1
            client.close()
            return
        for source, target in ((client, server), (server, client)):
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._sockets.append(source)
            Thread(target=self._forward, args=(source, target, target is client), daemon=True).start()

    def _forward(self, source: socket.socket, target: socket.socket, to_client: bool) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 16):
                if source not in self._silenced:
                    target.sendall(self.rewrite(data, to_client))
        if not (to_client and source in self._silenced):
            _shut_down(target)


def _shut_down(connection: socket.socket) -> None:
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


@contextmanager
def fault_proxy(url: str) -> Iterator[FaultProxy]:
    """Start a proxy for the server in `url`, which must include the port."""
    server = urlsplit(url)
    assert server.hostname and server.port
    with closing(FaultProxy(server.hostname, server.port)) as proxy:
        yield proxy
