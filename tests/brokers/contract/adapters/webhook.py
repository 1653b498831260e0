"""Webhooks on real HTTP servers, from a provider that resends each event until it is accepted."""

import signal
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from threading import Event, Thread
from typing import ClassVar

import pytest

from tests.brokers.contract.adapter import Adapter, Feature, Message, Source

MAX_BODY_SIZE = 1024 * 1024
SERVER_MODULE = "tests.runtime.webhooks.server"


class Provider(Source):
    """A sender, and the port that it reserves for the servers."""

    name = "credit"

    def __init__(self, server):
        self._reservation = server.shared_socket()
        self._authorization = server.AUTHORIZATION
        self.port = self._reservation.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self._closed = Event()
        self._senders = []

    def publish(self, message):
        sender = Thread(target=self._resend, args=[message], daemon=True)
        self._senders.append(sender)
        sender.start()

    def is_settled(self):
        return not any(sender.is_alive() for sender in self._senders)

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(MAX_BODY_SIZE)
        self.publish(Message(message_id, body))
        return body

    def publish_as_other_client(self, message):
        self.publish(message._replace(headers=[("Transfer-Encoding", "chunked")]))

    def post(self, message):
        """Send a request and return its status. Headers can announce a body that is not sent."""
        headers = [("Authorization", self._authorization), *message.headers]
        if message.id is not None:
            headers.append(("Message-Id", message.id))
        is_chunked = "Transfer-Encoding" in dict(headers)
        if not is_chunked and "Content-Length" not in dict(headers):
            headers.append(("Content-Length", len(message.body)))
        with closing(HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            connection.connect()
            connection.putrequest("POST", f"/{self.name}")
            for header in headers:
                connection.putheader(*header)
            with suppress(ConnectionError):  # the server can respond before it has read the body
                connection.endheaders(message.body, encode_chunked=is_chunked)
            return connection.getresponse().status

    def close(self):
        self._closed.set()
        for sender in self._senders:
            sender.join()
        self._reservation.close()

    def _resend(self, message):
        while not self._closed.wait(0.05):
            with suppress(OSError, HTTPException):
                if self.post(message) == 204:
                    return


class AsyncFastAPI(Adapter):
    name = "webhook-fastapi-async"
    api = "async"
    broker: ClassVar = {"kind": "webhook", "client": "fastapi"}
    spec: ClassVar = {"limits": {"body": "1MiB"}}
    unsupported: ClassVar = {
        Feature.NULL_BODY: "HTTP does not distinguish a null body from an empty one",
        Feature.BINARY_HEADERS: "HTTP headers are Latin-1 text",
        Feature.INTEGER_HEADERS: "HTTP headers are Latin-1 text",
        Feature.BROKER_DEAD_LETTERS: "a provider has no dead-letter destination",
        Feature.REJECTED_DEAD_LETTER: "a provider has no dead-letter destination",
        Feature.REJECTED_SETTLEMENT: "a provider cannot reject a response",
        Feature.BROKER_CONNECTION: "the provider opens the connections",
        Feature.LOCK_RENEWAL: "a request has no lock",
        Feature.CRASH_ISOLATION: "the provider decides which events arrive together",
        Feature.ORDERING: "providers do not order events",
        Feature.PREFETCH: "the provider pushes each request",
        Feature.BATCHES: "each request is processed on arrival",
        Feature.SHARED_STREAM: "each service has its own endpoint",
        Feature.PRIVILEGES: "an endpoint needs no permissions at the provider",
        Feature.RUN_COMMAND: "the web server owns the process",
    }
    preload = ("uvicorn.protocols.http.auto", "uvicorn.protocols.websockets.auto", "anyio._backends._asyncio")
    stop_codes = (-signal.SIGTERM,)  # uvicorn raises the signal again after its shutdown

    def source(self, server):
        return closing(Provider(pytest.importorskip(SERVER_MODULE)))

    def command(self, launch):
        return SERVER_MODULE, [str(launch.source.port), launch.database_url, *launch.options]


class SyncFastAPI(AsyncFastAPI):
    name = "webhook-fastapi-sync"
    api = "sync"


class Flask(AsyncFastAPI):
    name = "webhook-flask"
    api = "sync"
    broker: ClassVar = {"kind": "webhook", "client": "flask"}
    unsupported: ClassVar = {**AsyncFastAPI.unsupported, Feature.REPEATED_HEADERS: "WSGI joins repeated headers"}
    preload = ("gunicorn.workers.gthread",)
    stop_codes = (0,)


ADAPTERS = [AsyncFastAPI(), SyncFastAPI(), Flask()]
