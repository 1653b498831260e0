"""The addresses of the Kafka and RabbitMQ servers, Kafka users with limited access, and private Kafka nodes."""

import os
import socket
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit
from uuid import uuid4

import pytest

from tests.brokers.transport.ports import unused_ports
from tests.conftest import missing

_DEFAULT_URLS = {
    "kafka": "kafka://127.0.0.1:9092",
    "kafka_sasl": "kafka://127.0.0.1:9094",
    "kafka_tls": "kafka://localhost:9095",
    "rabbitmq": "amqp://guest:guest@127.0.0.1:5672/%2F",
    "rabbitmq4": "amqp://guest:guest@127.0.0.1:5673/%2F",
}
_DEFAULT_PORTS = {"kafka": 9092, "amqp": 5672, "amqps": 5671}
KAFKA_SCRIPT = Path(__file__).parents[3] / ".ci" / "kafka"
_TIMEOUT_SECONDS = 180


def server_url(server):
    """Return the URL of a shared server. Skip the test if the server is not running."""
    variable = f"INBOXGEN_TEST_{server.upper()}_URL"
    url = os.environ.get(variable) or _DEFAULT_URLS[server]
    parts = urlsplit(url)
    port = parts.port or _DEFAULT_PORTS[parts.scheme]
    if not _is_listening(parts.hostname, port):
        missing(f"no {server} at {parts.hostname}:{port}; run `.ci/services start` or set {variable}")
    return url


def kafka_settings(url=None):
    """Return the client settings for unrestricted access, by default to the shared node."""
    return {"bootstrap.servers": urlsplit(url or server_url("kafka")).netloc}


def kafka_certificates():
    """Return the folder with the certificates of the shared node's TLS listener."""
    variable = "INBOXGEN_TEST_KAFKA_CERTIFICATES"
    if folder := os.environ.get(variable):
        return Path(folder)
    for root in ("/dev/shm", "/tmp"):  # where `.ci/services` keeps its data
        folder = Path(root, f"inboxgen-services-{os.getuid()}", "kafka", "certificates")
        if folder.is_dir():
            return folder
    return missing(f"no certificates for Kafka; run `.ci/services start` or set {variable}")


@contextmanager
def kafka_user(*grants):
    """Yield the client settings of a new SASL user with only these grants, such as `("TOPIC", "orders", "READ")`."""
    kafka = pytest.importorskip("confluent_kafka.admin")
    admin = kafka.AdminClient(kafka_settings())
    name = f"user-{uuid4().hex}"
    password = "pass+word/="
    settings = kafka_settings(server_url("kafka_sasl")) | {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-256",
        "sasl.username": name,
        "sasl.password": password,
    }
    mechanism = kafka.ScramMechanism.SCRAM_SHA_256
    credential = kafka.UserScramCredentialUpsertion(name, kafka.ScramCredentialInfo(mechanism, 4096), password.encode())
    try:
        for kind, resource, operation in grants:
            acl = kafka.AclBinding(kind, resource, "LITERAL", f"User:{name}", "*", operation, "ALLOW")
            _complete(admin.create_acls([acl]))
        _complete(admin.alter_user_scram_credentials([credential]))
        # The broker applies changes in order, so the ACLs are in effect once the user can log in.
        kafka.AdminClient(settings).list_topics(timeout=_TIMEOUT_SECONDS)
        yield settings
    finally:
        _complete(admin.delete_acls([kafka.AclBindingFilter("ANY", None, "ANY", f"User:{name}", None, "ANY", "ANY")]))
        _complete(admin.alter_user_scram_credentials([kafka.UserScramCredentialDeletion(name, mechanism)]))


class KafkaNode:
    """A Kafka node that belongs to one test. Its address and data survive a restart."""

    def __init__(self, folder):
        self._folder = folder
        self._ports = list(unused_ports(3))
        self._process = None
        self.url = f"kafka://127.0.0.1:{self._ports[0]}"

    def start(self):
        """Start the node and wait until it accepts connections."""
        log = self._folder / "log"
        with log.open("ab") as output:
            command = [KAFKA_SCRIPT, "run", *map(str, self._ports)]
            self._process = subprocess.Popen(command, cwd=self._folder, stdout=output, stderr=output)
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        while not _is_listening("127.0.0.1", self._ports[0]):
            assert self._process.poll() is None, f"Kafka exited:\n{log.read_text()}"
            assert time.monotonic() < deadline, f"Kafka did not start:\n{log.read_text()}"
            time.sleep(0.1)

    def stop(self):
        """Shut the node down cleanly."""
        self._process.terminate()
        self._process.wait(_TIMEOUT_SECONDS)

    def kill(self):
        """Crash the node, if it is running."""
        if self._process:
            self._process.kill()
            self._process.wait()


@contextmanager
def private_kafka(tmp_path):
    """Yield a running KafkaNode, which the test may stop and start."""
    if subprocess.run([KAFKA_SCRIPT, "installed"], check=False).returncode:
        missing("Kafka is not installed; run `.ci/kafka install`")
    folder = tmp_path / "kafka"
    folder.mkdir()
    node = KafkaNode(folder)
    try:
        node.start()
        yield node
    finally:
        node.kill()


def _complete(futures):
    for future in futures.values():
        future.result(_TIMEOUT_SECONDS)


def _is_listening(host, port):
    try:
        socket.create_connection((host, port), timeout=10).close()
    except OSError:
        return False
    return True
