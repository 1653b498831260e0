"""Webhook cases that need a real HTTP server."""

import gzip
import json
import socket
import sys
from contextlib import closing
from http.client import HTTPConnection
from itertools import repeat

import pytest

from tests.brokers.contract.adapter import MAX_FAILURES, Message
from tests.brokers.contract.service import TIMEOUT, message

pytestmark = pytest.mark.adapters("webhook-fastapi-async", "webhook-flask")  # one for each HTTP server
MIB = 1024 * 1024


@pytest.mark.skipif(sys.platform != "linux", reason="the memory cap needs Linux")
def test_default_limits_hold_under_a_memory_cap(deploy):
    """Each rejected request would need more memory than the server has."""
    producer = {"each": "body.events", "key": {"message_id": "body.id"}}
    service = deploy(overrides=json.dumps({"producer": producer, "limits": {}}))
    service.start("--headroom", str(320 * MIB))
    service.publish(Message(None, b'{"events": [{"id": "first"}]}'))
    service.assert_outcome(["first"])
    spaces = b" " * MIB
    excessive = {
        "announced but never sent": Message(None, b"", [("Content-Length", 1024 * MIB)]),
        "chunked": Message(None, repeat(spaces, 400), [("Transfer-Encoding", "chunked")]),
        "compressed": Message(None, gzip.compress(spaces) * 1024),
        "items": Message(None, b'{"other": [1], "events": [' + b"{}," * 10 * MIB + b"{}]}"),
    }
    statuses = {name: service.source.post(request) for name, request in excessive.items()}
    assert statuses == dict.fromkeys(excessive, 413)
    assert service.source.post(Message(None, b'{"events": [{"id": "large"}]}'.ljust(25 * MIB))) == 204
    service.assert_outcome(["first", "large"])


def test_incomplete_body_is_not_processed(service):
    from tests.runtime.webhooks.server import AUTHORIZATION

    worker = service.start()
    service.publish(message("first"))
    service.assert_outcome(["first"])
    headers = {"Authorization": AUTHORIZATION, "Message-Id": "cut", "Content-Length": 999, "Connection": "close"}
    with closing(HTTPConnection("127.0.0.1", service.source.port, timeout=TIMEOUT)) as connection:
        connection.request("POST", "/credit", message("cut").body, headers)
        connection.sock.shutdown(socket.SHUT_WR)
        assert not connection.sock.recv(100).startswith(b"HTTP/1.1 2")
    worker.stop()
    service.assert_outcome(["first"])
    assert "Traceback" not in worker.log()


def test_event_that_crashes_the_server_is_dead_lettered(service):
    service.publish(message("poison", "crash"))

    def restart_until_accepted():
        if not service.workers or service.workers[-1].exit_code() is not None:
            service.start().may_exit = True
        return service.source.is_settled()

    service.wait_until(restart_until_accepted, "the event to be accepted")
    service.assert_outcome([], dead=["poison"])
    assert service.controls.calls("poison") == MAX_FAILURES
