"""`run` logs the broker client's errors, without message bodies or credentials."""

import logging
import socket
import subprocess
import sys
from types import SimpleNamespace

import pytest

from inboxgen.runtime.worker.logs import forward_client_errors
from tests.runtime.operations.specs import RABBITMQ
from tests.support.generated import environment, generated
from tests.support.warm_start import warm

pytestmark = pytest.mark.usefixtures("full_shutdown")

URL = "amqp://user:hunter%32@broker/"
MESSAGE = SimpleNamespace(body="confidential")


class ClientError(Exception):
    __module__ = "some_client.errors"


def client_logger(url=URL):
    forward_client_errors(["some_client"], url, logging.getLogger("orders_inbox"))
    return logging.getLogger("some_client.channel")


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (("closed: %d %s", 320, "CONNECTION_FORCED"), "closed: 320 CONNECTION_FORCED"),
        (("returned %s", MESSAGE), "returned <SimpleNamespace>"),
        (("frame %s", b"confidential"), "frame <bytes>"),
        (("frame b'confidential' is 100% wrong",), "frame <bytes> is 100% wrong"),
        (("%(body)s", {"body": "confidential"}), "%(body)s"),
        (("channel %d", MESSAGE), "channel %d"),
        (("lost %s", "amqp://other:password@replica/"), "lost amqp://***@replica/"),
        ((ClientError("two\nlines"),), "ClientError: two lines"),
        (("%s", ClientError(MESSAGE, OSError("reset"))), "ClientError: <SimpleNamespace>, OSError: reset"),
    ],
)
def test_errors_are_redacted(caplog, arguments, expected):
    client_logger().error(*arguments)
    assert caplog.messages == [f"some_client.channel: {expected}"]
    assert caplog.records[0].levelno == logging.ERROR


@pytest.mark.parametrize(
    "url",
    [
        URL,
        "nats://a,nats://hunter2@b",
        "kafka://a?sasl.password=hunter2&b=c",
        "Endpoint=sb://a/;SharedAccessKey=hunter2",
    ],
)
def test_credentials_are_masked(caplog, url):
    client_logger(url).error("login with %s failed", "hunter2", exc_info=ClientError("wrong: hunter2"))
    assert caplog.messages == ["some_client.channel: login with *** failed: ClientError: wrong: ***"]


def test_info_records_and_the_text_of_other_exceptions_are_omitted(caplog):
    logger = client_logger()
    logger.info("confidential")
    logger.error("callback failed", exc_info=ValueError("confidential"))
    assert caplog.messages == ["some_client.channel: callback failed: ValueError"]
    assert "confidential" not in caplog.text


def test_a_repeated_line_is_logged_once_in_a_while_with_a_count(caplog, monkeypatch):
    logger = client_logger()
    for now in (0, 1, 299, 300):
        monkeypatch.setattr("inboxgen.runtime.support.repeats.monotonic", lambda now=now: now)
        logger.error("refused after %dms", now)
    for partition in (0, 1):
        logger.error("partition %d was reset", partition)
    assert [text.removeprefix("some_client.channel: ") for text in caplog.messages] == [
        "refused after 0ms",
        "refused after 300ms; seen 4 times",
        "partition 0 was reset",
        "partition 1 was reset",
    ]


def test_run_logs_the_errors_of_a_real_client():
    pytest.importorskip("pika")
    command = [sys.executable, "-m", generated(RABBITMQ).__name__, "run", "credit", "--url", "sqlite://"]
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        command += ["--broker", f"amqp://user:hunter2@127.0.0.1:{not_listening.getsockname()[1]}/"]
        result = subprocess.run(
            command, env=warm(environment()), capture_output=True, text=True, check=False, timeout=60
        )
    assert result.returncode == 3
    assert any("ERROR pika." in line and "ConnectionRefusedError" in line for line in result.stderr.splitlines())
    assert "hunter2" not in result.stderr
    assert "Traceback" not in result.stderr
