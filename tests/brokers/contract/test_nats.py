"""Subject filters, startup checks and dead letters on NATS JetStream."""

import asyncio
import json
import os
import signal
import subprocess
from functools import partial
from importlib import import_module
from unittest import mock

import pytest

from tests.brokers.contract.adapter import Message
from tests.brokers.contract.nats_startup import start_filtered, startup_error
from tests.brokers.contract.service import message
from tests.brokers.transport.nats import private_server

pytestmark = pytest.mark.adapters("nats")


def test_subject_filter_and_origin_of_a_dead_letter(service):
    source = service.source
    source.publish(message("paid"), f"{source.name}.paid.a")
    source.publish(message("refunded"), f"{source.name}.refunded.a")
    source.publish(Message("bad", b"{"), f"{source.name}.paid.b")
    start_filtered(service, ["paid.*"])
    service.assert_outcome(["paid"], dead=["bad"])
    headers = dict(service.dead_letters()[0].headers)
    assert headers["x-inbox-subject"] == f"{source.name}.paid.b".encode()
    assert headers["x-inbox-sequence"] == b"3"
    assert f"receives {source.name}.paid.*, not" in startup_error(start_filtered(service, ["refunded.*"]))


def test_several_filters_are_applied(service):
    source = service.source
    for name in "abc":
        source.publish(message(name), f"{source.name}.{name}")
    start_filtered(service, ["c", "a"])
    service.assert_outcome(["a", "c"])


def test_missing_stream_needs_declare(service):
    source = service.source
    source.client.call(f"STREAM.DELETE.{source.name}")
    assert "give --declare" in startup_error(service.start())
    service.wait_until_healthy(start_filtered(service, ["paid"], "--declare"))
    for name in ("refunded", "paid"):
        source.publish(message(name), f"{source.name}.{name}")
    service.assert_outcome(["paid"])


def test_declared_stream_without_a_filter_receives_its_name(service):
    service.source.client.call(f"STREAM.DELETE.{service.source.name}")
    worker = service.start("--declare")
    service.wait_until_healthy(worker)
    service.publish(message("m"))
    service.assert_outcome(["m"])
    assert "one replica" not in worker.log()  # only a cluster could hold more


def test_durable_that_expires_is_used_with_a_warning(service):
    service.source.create_durable(inactive_threshold=3600 * 10**9)
    service.publish(message("m"))
    worker = service.start()
    service.assert_outcome(["m"])
    assert "Remove its inactive_threshold" in worker.log()


def test_server_without_jetstream_is_rejected(service):
    with private_server(jetstream=False, account="disabled") as server:
        assert "JetStream does not answer" in startup_error(service.start(broker_url=server.url("worker")))


def test_message_that_arrives_after_its_pull_is_returned_by_the_next(source):
    source.create_durable(ack_wait=3600 * 10**9)
    source.publish(message("late"))
    server = source.server.process

    async def pull_twice():
        connection = import_module("inboxgen.runtime.brokers.nats.connection").Connection()
        await connection.open(source.url, {})
        pull = partial(connection.pull, source.name, source.durable()["name"], 1)
        call = connection.call

        def resume_and_call(endpoint):  # the connection checks the consumer after a timeout
            server.send_signal(signal.SIGCONT)
            return call(endpoint)

        server.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(server.pid, os.WUNTRACED)
            with mock.patch.object(connection, "call", resume_and_call):
                return await pull(0.05), await pull(30)
        finally:
            server.send_signal(signal.SIGCONT)
            await connection.close()

    first, second = asyncio.run(pull_twice())
    assert (first, [pulled.data for pulled in second]) == ([], [message("late").body])


def test_full_dead_letter_stream_keeps_the_message(service):
    source = service.source
    name = source.dead_stream
    source.client.call(f"STREAM.CREATE.{name}", name=name, max_msgs=1, discard="new")
    source.publish(message("filler"), name)
    service.publish(Message("bad", b"{"))
    worker = service.start()
    service.wait_until(lambda: "maximum messages exceeded" in worker.log(), "the rejection")
    assert not source.is_settled()
    source.client.call(f"STREAM.DELETE.{name}")  # the worker creates one without the limit
    service.assert_outcome([], dead=["bad"])


def test_unsafe_configuration_is_rejected(service):
    source = service.source
    for config, expected in (
        ({"max_deliver": 5}, "max_deliver to -1"),
        ({"ack_policy": "all"}, "explicit acknowledgements"),
        ({"deliver_subject": "push"}, "pull consumer"),
        ({"headers_only": True}, "headers_only"),
    ):
        source.create_durable(**config)
        assert expected in startup_error(service.start())
        source.create()
    source.client.call(f"STREAM.CREATE.{source.dead_stream}", name=source.dead_stream, retention="interest")
    assert "would discard dead letters" in startup_error(service.start())


def test_startup_errors_name_their_cause(service):
    source = service.source
    assert "invalid source" in startup_error(start_filtered(service, ["a b"]))
    assert "invalid connect url" in startup_error(service.start(broker_url=source.url.replace("nats:", "amqp:")))
    assert "Authorization Violation" in startup_error(service.start(broker_url=source.server.url("unknown")))
    with source.denying("$JS.API.CONSUMER.>"):
        assert 'violation for publish to "$js.api.consumer.info' in startup_error(service.start())


def test_tls_and_network_errors_name_their_cause(service, tmp_path):
    pem = str(tmp_path / "certificate.pem")
    key = str(tmp_path / "key.pem")
    command = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test"]
    subprocess.run([*command, "-keyout", key, "-out", pem], check=True, capture_output=True)
    with private_server(tls={"cert_file": pem, "key_file": key, "timeout": 60}) as server:
        url = server.url("worker")
        assert "certificate verify failed" in startup_error(service.start(broker_url=url))
    assert "ConnectionRefusedError" in startup_error(service.start(broker_url=url))


def test_limits_of_an_existing_durable_are_respected(deploy):
    service = deploy(batch=True)
    service.source.create_durable(max_batch=2, max_expires=80_000_000, max_ack_pending=2)
    ids = list("abcdefgh")
    service.publish(*map(message, ids))
    worker = service.start()
    service.assert_outcome(ids)
    assert not worker.has_reconnected()


def test_binary_subjects_and_ids(service):
    source = service.source
    for name, message_id in (("a", b"\xfe"), ("b", b"\xff")):
        source.publish(message(name)._replace(id=message_id), source.name.encode() + b".\xff")
    service.start()
    service.assert_outcome(["a", "b"])


def test_work_queue_keeps_a_message_that_is_too_large_to_copy(service):
    source = service.source
    source.create(retention="workqueue")
    source.client.call(f"STREAM.CREATE.{source.dead_stream}", name=source.dead_stream, max_msg_size=1000)
    body = b"{".ljust(1000)
    service.publish(Message("bad", body), message("good"))
    worker = service.start()
    service.wait_for_effects("good")
    service.wait_until(lambda: "too large for a dead letter" in worker.log(), "the rejection")
    assert service.dead_letters() == []
    source.client.call(f"STREAM.DELETE.{source.dead_stream}")  # the worker creates one without the limit
    service.assert_outcome(["good"], dead=["bad"])
    assert service.dead_letters()[0].body == body


def test_stream_is_recreated_while_the_worker_runs(deploy):
    service = deploy(overrides=json.dumps({"key": "nats"}))
    service.publish(message("old"))
    service.start()
    service.assert_outcome(["old"])
    service.source.create()
    service.publish(message("new"))
    service.assert_outcome(["old", "new"])


def test_stream_limits_are_reported(deploy):
    service = deploy(overrides=json.dumps({"retention": "30d", "broker": {"kind": "nats", "client": "nats-py"}}))
    service.source.create(max_msgs=1)
    service.publish(message("first"))
    worker = service.start()
    service.assert_outcome(["first"])
    worker.stop()
    assert "may outlive their markers" in worker.log()
    service.publish(message("a"), message("b"), message("last"))
    worker = service.start()
    service.assert_outcome(["first", "last"])
    assert "2 messages were removed" in worker.log()
