"""A Flask route acknowledges no request whose body it has not read, on real WSGI servers."""

import json
import os
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import sysconfig
from contextlib import ExitStack, closing, contextmanager
from http.client import HTTPResponse
from uuid import uuid4

import pytest

from tests.runtime.decoding.support import Package
from tests.support.generated import Change, environment, package_sources

SPEC = """
inbox: orders
dialects: [sqlite]
broker: {kind: webhook, client: flask}
producer: cloudevents
consumers: [credit]
limits: {body: 1KiB}
"""
HANDLER = """
import json

from sqlalchemy import text

def handle(session, message):
    session.execute(text("INSERT INTO received VALUES (:message)"), {"message": json.dumps(dict(message))})
"""
APPLICATION = "tests.runtime.webhooks.wsgi_app"
COMMANDS = {
    "gunicorn": f"gunicorn --bind fd://{{fd}} {APPLICATION}:app",
    "uwsgi": f"uwsgi --http-socket fd://{{fd}} --need-app --virtualenv {{prefix}} --module {APPLICATION}:app",
    "wsgiref": f"python -m {APPLICATION} {{fd}}",
    "hypercorn": f"hypercorn --workers 0 --bind fd://{{fd}} {APPLICATION}:app",
}
WITHOUT_INPUT_TERMINATED = ("uwsgi", "wsgiref", "hypercorn")
TIMEOUT_SECONDS = 60
EVENT = {"amount": 5}
BODY = json.dumps(EVENT).encode()
OVERSIZED = BODY.ljust(1025)
CHUNKED = {"Transfer-Encoding": "chunked"}
CAUSE = "/credit: responding with 503: the request has no Content-Length"


def chunks(body):
    return b"".join(b"%x\r\n%s\r\n" % (len(chunk), chunk) for chunk in (body[:4], body[4:], b""))


def event_headers():
    attributes = {"specversion": "1.0", "source": "shop", "type": "paid", "id": str(uuid4())}
    return {"content-type": "application/json"} | {f"ce-{name}": value for name, value in attributes.items()}


class Server:
    def __init__(self, address, folder):
        self.address = address
        self._folder = folder

    def send(self, body, headers, method="POST"):
        """Send exactly these bytes and framing headers, which an HTTP client would correct."""
        lines = "".join(f"{name}: {value}\r\n" for name, value in (event_headers() | headers).items())
        with socket.create_connection(self.address, TIMEOUT_SECONDS) as connection:
            connection.sendall(f"{method} /credit HTTP/1.1\r\nHost: localhost\r\n{lines}\r\n".encode() + body)
            with HTTPResponse(connection) as response:
                response.begin()
                return response

    def send_http_2(self, content, headers=None, method="POST"):
        pytest.importorskip("h2")
        with pytest.importorskip("httpx").Client(http1=False, http2=True, trust_env=False) as client:
            url = "http://{}:{}/credit".format(*self.address)
            headers = event_headers() | (headers or {})
            return client.request(method, url, content=content, headers=headers, timeout=TIMEOUT_SECONDS)

    def execute(self, statement):
        with closing(sqlite3.connect(self._folder / "inbox.db", isolation_level=None)) as connection:
            return connection.execute(statement).fetchall()

    def received(self):
        return [json.loads(message) for (message,) in self.execute("SELECT * FROM received")]

    def is_untouched(self):
        return not (self.received() or self.execute("SELECT * FROM inbox"))

    def log(self):
        return (self._folder / "log").read_text()

    def reset(self):
        self.execute("DELETE FROM received")
        self.execute("DELETE FROM inbox")
        (self._folder / "log").write_text("")


@contextmanager
def serve(name, folder):
    pytest.importorskip("flask")
    program, *arguments = COMMANDS[name].split()
    executable = sys.executable if program == "python" else shutil.which(program, path=sysconfig.get_path("scripts"))
    if not executable:
        pytest.skip(f"{program} is not installed")
    handler = Change("handlers/credit", package_sources(SPEC)["handlers/credit.py"], HANDLER)
    package = Package(SPEC, changes=(handler,))
    variables = {
        "WEBHOOK_PACKAGE": package.name,
        "WEBHOOK_DATABASE": f"sqlite:///{folder}/inbox.db",
        # gunicorn creates its control socket in one of these.
        "HOME": str(folder),
        "XDG_RUNTIME_DIR": str(folder),
    }
    with package.sessions(folder), (folder / "log").open("a") as log:
        # Only the server keeps this socket open, so a request waits for its start, and fails if it exits.
        with socket.create_server(("127.0.0.1", 0)) as listener:
            server = Server(listener.getsockname(), folder)
            server.execute("CREATE TABLE received (message TEXT)")
            process = subprocess.Popen(
                [executable, *(argument.format(fd=listener.fileno(), prefix=sys.prefix) for argument in arguments)],
                cwd=folder,
                env=environment() | variables,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=[listener.fileno()],
                start_new_session=True,
            )
        try:
            try:
                server.send(b"", {}, "GET")
            except OSError:
                pytest.fail(f"{name} did not start:\n{server.log()}")
            yield server
        finally:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    """A function that returns a server by name, and starts it on first use."""
    servers = {}
    with ExitStack() as stack:

        def get(name):
            if name not in servers:
                servers[name] = stack.enter_context(serve(name, tmp_path_factory.mktemp(name)))
            servers[name].reset()
            return servers[name]

        yield get


@pytest.mark.parametrize("name", COMMANDS)
def test_body_with_a_length_is_processed(running, name):
    server = running(name)
    assert server.send(BODY, {"Content-Length": len(BODY)}).status == 200
    assert server.received() == [EVENT]


@pytest.mark.parametrize("headers", [{"Content-Length": 0}, {}], ids=["zero", "no-length"])
@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.combine("name", "headers")
def test_empty_body_is_an_empty_object(running, name, headers):
    server = running(name)
    assert server.send(b"", headers).status == 200
    assert server.received() == [{}]


@pytest.mark.parametrize("name", COMMANDS)
def test_oversized_body_is_rejected(running, name):
    server = running(name)
    assert server.send(OVERSIZED, {"Content-Length": len(OVERSIZED)}).status == 413
    assert server.is_untouched()


@pytest.mark.parametrize(
    ("body", "status", "received"),
    [(chunks(BODY), 200, [EVENT]), (b"0\r\n\r\n", 200, [{}]), (chunks(OVERSIZED), 413, [])],
    ids=["event", "empty", "oversized"],
)
def test_chunked_body_is_read_on_gunicorn(running, body, status, received):
    server = running("gunicorn")
    assert server.send(body, CHUNKED).status == status
    assert server.received() == received


@pytest.mark.parametrize("body", [BODY, OVERSIZED], ids=["event", "oversized"])
@pytest.mark.parametrize("name", WITHOUT_INPUT_TERMINATED)
@pytest.mark.combine("name", "body")
def test_chunked_body_that_the_server_withholds_is_postponed(running, name, body):
    server = running(name)
    response = server.send(chunks(body), CHUNKED)
    assert (response.status, response.headers["Retry-After"]) == (503, "60")
    assert server.is_untouched()
    assert CAUSE in server.log()


@pytest.mark.parametrize("name", ["uwsgi", "wsgiref"])
def test_chunks_that_a_proxy_has_joined_are_processed(running, name):
    """nginx gives uWSGI the whole body and its length, but keeps Transfer-Encoding."""
    server = running(name)
    assert server.send(BODY, CHUNKED | {"Content-Length": len(BODY)}).status == 200
    assert server.received() == [EVENT]


@pytest.mark.parametrize(("name", "status"), [("gunicorn", 400), ("uwsgi", 422), ("wsgiref", 422)])
def test_chunks_with_a_length_are_not_acknowledged(running, name, status):
    """HTTP forbids a sender to set both headers."""
    server = running(name)
    assert server.send(chunks(BODY), CHUNKED | {"Content-Length": len(chunks(BODY))}).status == status
    assert server.is_untouched()


def test_http_2_body_with_a_length_is_processed(running):
    server = running("hypercorn")
    assert server.send_http_2(BODY).status_code == 200
    assert server.received() == [EVENT]


def test_http_2_body_without_a_length_is_postponed(running):
    server = running("hypercorn")
    assert server.send_http_2(iter([BODY])).status_code == 503
    assert server.is_untouched()
    assert CAUSE in server.log()


def test_http_2_handshake_needs_no_length(running):
    response = running("hypercorn").send_http_2(None, {"WebHook-Request-Origin": "shop.example"}, "OPTIONS")
    assert (response.status_code, response.headers.get("WebHook-Allowed-Origin")) == (200, "shop.example")
