"""Redis streams, on a private server because the cases change users and size limits."""

import asyncio
import shutil
import socket
import subprocess
from contextlib import closing, contextmanager, suppress
from tempfile import TemporaryDirectory
from typing import ClassVar
from uuid import uuid4

import redis

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Source
from tests.brokers.transport.workers import wait_until
from tests.conftest import missing

GROUP = "orders-credit"
BODY_FIELD = "__data__"
MAX_BODY_SIZE = 1024 * 1024  # the lowest value of proto-max-bulk-len
REQUIRED_COMMANDS = "xreadgroup xclaim xpending xack xadd"


class Stream(Source):
    """A stream, and a user of the same name for its workers."""

    def __init__(self, client, port, name=None):
        self.name = name or f"contract-{uuid4().hex[:12]}"
        self.url = f"redis://{self.name}:password@127.0.0.1:{port}"
        self._client = client
        client.set_response_callback("XRANGE", lambda response, **_: response)  # keeps repeated fields
        self._dead_stream = f"{self.name}:{GROUP}:dead"
        self._set_permissions("on", ">password", "~*", "+@all")
        client.xgroup_create(self.name, "unrelated", mkstream=True)

    def publish(self, message):
        fields = [] if message.body is None else [BODY_FIELD, message.body]
        if message.id is not None:
            fields += ["message_id", message.id]
        for header in message.headers:
            fields += header
        # The client's xadd() takes a mapping, which cannot repeat a field.
        self._client.execute_command("XADD", self.name, "*", *fields)

    def is_settled(self):
        last_id = self._client.xinfo_stream(self.name)["last-generated-id"]
        for group in self._client.xinfo_groups(self.name):
            if group["name"] == GROUP.encode():
                return group["last-delivered-id"] == last_id and not group["pending"]
        return False

    def dead_letters(self):
        return [_dead_letter(fields) for _, fields in self._client.xrange(self._dead_stream)]

    def delete_dead_letter_destination(self):
        self._client.delete(self._dead_stream)
        return self._dead_stream

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(MAX_BODY_SIZE)
        self._client.xadd(self.name, {BODY_FIELD: body, "message_id": message_id})
        return body

    def publish_with_conflicting_id(self, message, other_id):
        self.publish(message._replace(body=_faststream_envelope(message.body, other_id)))

    def publish_as_other_client(self, message):
        self._client.xadd(self.name, {BODY_FIELD: _faststream_envelope(message.body, message.id)})

    def rejecting_settlement(self):
        return self._denying("xack")

    def rejecting_dead_letters(self):
        return self._denying("xadd")

    def rejecting_renewals(self):
        return self._denying("xclaim")

    def least_privilege_url(self):
        commands = [f"+{command}" for command in REQUIRED_COMMANDS.split()]
        self._set_permissions("-@all", *commands, "resetkeys", f"~{self.name}", f"~{self.name}:*")
        return self.url

    def connection_settings(self):
        return self.url.replace(":password@", ":expired@"), {"password": "password"}

    @contextmanager
    def _denying(self, command):
        self._set_permissions(f"-{command}")
        yield
        self._set_permissions(f"+{command}")

    def _set_permissions(self, *rules):
        self._client.execute_command("ACL", "SETUSER", self.name, *rules)


def _faststream_envelope(body, message_id):
    from faststream.redis import BinaryMessageFormatV1  # slow to import, so not during collection

    headers = {"message_id": message_id}
    return asyncio.run(BinaryMessageFormatV1.encode(message=body, reply_to="", headers=headers, correlation_id="c"))


def _dead_letter(flat_fields):
    pairs = [(name.decode(), value) for name, value in zip(flat_fields[::2], flat_fields[1::2], strict=True)]
    fields = dict(pairs)
    body = fields.get(BODY_FIELD)
    message_id = fields["message_id"].decode() if "message_id" in fields else None
    if body and body.startswith(b"\x89BIN"):
        from faststream.redis import BinaryMessageFormatV1

        message_id = BinaryMessageFormatV1.parse(body)[1]["message_id"]
    headers = [(name, value) for name, value in pairs if name not in (BODY_FIELD, "message_id")]
    return DeadLetter(message_id, body, headers, fields["x-inbox-reason"].decode())


def _is_listening(port):
    with suppress(OSError), socket.create_connection(("127.0.0.1", port)):
        return True
    return False


class Redis(Adapter):
    name = "redis"
    api = "async"
    broker: ClassVar = {"kind": "redis", "client": "faststream"}
    unsupported: ClassVar = {
        Feature.NULL_BODY: "a field cannot be null, and an entry without a body field is its own body",
        Feature.INTEGER_HEADERS: "a field's value is bytes",
        Feature.IN_FLIGHT_LIMIT: "the list of pending entries has no limit",
        Feature.ORDERING: "a consumer group delivers later entries while an earlier one is pending",
    }
    constants: ClassVar = {
        "_core/brokers/redis/receiver.IDLE": 1000,
        "_core/brokers/redis/receiver._CLAIM_SECONDS": 0.05,
    }

    @contextmanager
    def server(self):
        if not shutil.which("redis-server"):
            missing("redis-server is not on the PATH")
        with socket.create_server(("127.0.0.1", 0)) as unused:
            port = unused.getsockname()[1]
        command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
        command += ["--proto-max-bulk-len", str(MAX_BODY_SIZE)]
        with TemporaryDirectory() as folder, subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as server:
            try:
                wait_until(lambda: _is_listening(port), "Redis to start")
                yield port
            finally:
                server.kill()

    @contextmanager
    def source(self, server):
        with closing(redis.Redis("127.0.0.1", server, protocol=2)) as client:
            yield Stream(client, server)


ADAPTERS = [Redis()]
