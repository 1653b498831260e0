"""A loopback proxy for PostgreSQL that records statements, and can make the server reject cursors."""

import re
import socket
import struct
from contextlib import suppress
from threading import Thread

_ENCRYPTION_REQUESTS = (80877103, 80877104)  # SSLRequest and GSSENCRequest
_QUERY_AND_PARSE = (b"Q", b"P")
_DECLARE = re.compile(rb"\bDECLARE\b(?:'[^']*'|[^;'\0])*", re.IGNORECASE)
# Statements with which a real server answers as one without cursors might.
NOT_SUPPORTED = b"DECLARE rejected CURSOR WITH HOLD FOR SELECT FROM work FOR UPDATE"  # 0A000
SYNTAX_ERROR = b"DECLARE rejected DECLARE"  # 42601, at or near "DECLARE"


class StatementProxy:
    """Forwards to the server of `url`, and listens at `self.url`. It replaces each DECLARE with `replacement`."""

    def __init__(self, url):
        self.statements = []
        self.replacement = None
        self._server = (url.host, url.port or 5432)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets = [self._listener]
        self.url = url.set(host="127.0.0.1", port=self._listener.getsockname()[1])
        Thread(target=self._accept, daemon=True).start()

    def declarations(self):
        return [statement for statement in self.statements if _DECLARE.search(statement)]

    def close(self):
        for end in self._sockets:
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
            end.close()

    def _accept(self):
        with suppress(OSError):
            while True:
                ends = (self._listener.accept()[0], socket.create_connection(self._server))
                self._sockets += ends
                for end in ends:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for forward in (self._forward_requests, self._forward_responses):
                    Thread(target=forward, args=ends, daemon=True).start()

    def _forward_responses(self, client, server):
        with suppress(OSError):
            while chunk := server.recv(65536):
                client.sendall(chunk)
            client.shutdown(socket.SHUT_WR)

    def _forward_requests(self, client, server):
        with suppress(OSError, struct.error), client.makefile("rb") as requests:
            while struct.unpack_from("!I", startup := _read_body(requests))[0] in _ENCRYPTION_REQUESTS:
                client.sendall(b"N")
            server.sendall(_with_length(startup))
            while kind := requests.read(1):
                body = _read_body(requests)
                if kind in _QUERY_AND_PARSE:
                    self.statements.append(body)
                    if self.replacement:
                        body = _DECLARE.sub(self.replacement, body)
                server.sendall(kind + _with_length(body))
            server.shutdown(socket.SHUT_WR)


def _read_body(requests):
    (length,) = struct.unpack("!I", requests.read(4))
    return requests.read(length - 4)


def _with_length(body):
    return struct.pack("!I", len(body) + 4) + body
