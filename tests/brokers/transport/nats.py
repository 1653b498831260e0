"""A private NATS server, and a client that can send what nats-py cannot."""

import json
import shutil
import signal
import socket
import subprocess
from base64 import b64decode
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until
from tests.conftest import missing
from tests.support.servers import DOWNLOADS

MAX_PAYLOAD = 256 * 1024


class Server:
    """A server with the users `admin` and `worker`."""

    def __init__(self, program, folder, settings, account):
        self._folder = folder
        self._settings = settings
        self._account = account
        self._permissions = {}
        self._log = folder / "log"
        self._log.touch()
        with socket.create_server(("127.0.0.1", 0)) as unused:
            self.port = unused.getsockname()[1]
        self._write_configuration()
        self.process = subprocess.Popen([program, "-c", folder / "nats.conf"])

    def url(self, user):
        return f"nats://{user}:secret@127.0.0.1:{self.port}"

    def log(self):
        return self._log.read_text(errors="replace")

    def set_permissions(self, **permissions):
        """Restrict `worker`, also on its open connections. Without arguments, allow everything."""
        if permissions == self._permissions:
            return
        self._permissions = permissions
        self._write_configuration()
        reloads = self.log().count("Reloaded server configuration")
        self.process.send_signal(signal.SIGHUP)
        wait_until(lambda: self.log().count("Reloaded server configuration") > reloads, "NATS to reload")

    def _write_configuration(self):
        users = [
            {"user": "admin", "password": "secret"},
            {"user": "worker", "password": "secret", "permissions": self._permissions or {"publish": [">"]}},
        ]
        configuration = {
            "listen": f"127.0.0.1:{self.port}",
            "log_file": str(self._log),
            "max_payload": MAX_PAYLOAD,
            "jetstream": {"store_dir": str(self._folder)},
            "authorization": {"timeout": TIMEOUT_SECONDS},
            "accounts": {"test": {"users": users, "jetstream": self._account or "enabled"}},
            **self._settings,
        }
        (self._folder / "nats.conf").write_text(json.dumps(configuration, indent=2))


@contextmanager
def private_server(*, oldest=False, account=None, **settings):
    """Run the current server, or Debian stable's as the oldest supported one. `account` holds JetStream limits."""
    program = "nats-server" if oldest else str(DOWNLOADS / "bin/nats-server")
    if not shutil.which(program):
        missing(f"{program} is not installed; run `.ci/services start nats`")
    with TemporaryDirectory() as folder:
        server = Server(program, Path(folder), settings, account)
        try:
            wait_until(lambda: "Server is ready" in server.log(), "NATS to start")
            yield server
        finally:
            server.process.kill()
            server.process.wait()


class PlainClient:
    """A blocking client for JetStream requests, with repeated and binary headers."""

    def __init__(self, port, tls_context=None):
        self._socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
        self._reader = self._socket.makefile("rb")
        info = json.loads(self._reader.readline().removeprefix(b"INFO"))
        self.version = tuple(map(int, info["version"].split(".")[:2]))
        if tls_context:
            self._reader.close()
            self._socket = tls_context.wrap_socket(self._socket, server_hostname="localhost")
            self._reader = self._socket.makefile("rb")
        options = json.dumps({"user": "admin", "pass": "secret", "headers": True, "verbose": False})
        self._socket.sendall(f"CONNECT {options}\r\nSUB replies 1\r\n".encode())

    def request(self, subject, body, headers=()):
        block = header_block(headers) if headers else b""
        command = b"HPUB %s replies %d %d\r\n" % (_as_bytes(subject), len(block), len(block) + len(body))
        self._socket.sendall(command + block + body + b"\r\n")
        while not (line := self._reader.readline()).startswith(b"MSG"):
            assert line.startswith((b"PING", b"INFO")), line
            self._socket.sendall(b"PONG\r\n")
        return json.loads(self._reader.read(int(line.split()[-1]) + 2))

    def call(self, endpoint, *, check=True, **arguments):
        response = self.request(f"$JS.API.{endpoint}", json.dumps(arguments).encode() if arguments else b"")
        assert not check or "error" not in response, response
        return response

    def stored(self, stream, sequence):
        """Return the headers and the body of a stored message."""
        message = self.call(f"STREAM.MSG.GET.{stream}", seq=sequence)["message"]
        lines = b64decode(message.get("hdrs", "")).split(b"\r\n")[1:-2]
        fields = (line.split(b": ", 1) for line in lines)
        return [(name.decode(), value) for name, value in fields], b64decode(message.get("data", ""))

    def close(self):
        self._reader.close()
        self._socket.close()


def header_block(headers):
    lines = [b"%s: %s\r\n" % (name.encode(), _as_bytes(value)) for name, value in headers]
    return b"NATS/1.0\r\n" + b"".join(lines) + b"\r\n"


def _as_bytes(value):
    return value.encode() if isinstance(value, str) else value
