"""What only SQS has: queue URLs, redrive policies, batch requests and long polls."""

import json
from copy import copy
from importlib import import_module
from unittest.mock import patch

import pytest

from tests.brokers.contract.adapter import MAX_FAILURES, Message
from tests.brokers.contract.packages import Variant, package_for
from tests.brokers.contract.service import message
from tests.support.generated import generated

standard = pytest.mark.adapters("sqs")
both = pytest.mark.adapters("sqs*")


def startup_error(service, **options):
    worker = service.start(**options)
    assert worker.wait() == 3
    assert "Traceback" not in worker.log() and "secret" not in worker.log()
    return worker.log()


@both
def test_startup_errors_name_the_cause(service):
    source = service.source
    assert "https://sqs.REGION" in startup_error(service, broker_url=source.url.replace("//", "//me:secret@"))
    for name, text in [("misspelled", "no queue misspelled"), ("arn:aws:sqs", "URL"), (source.dead.name, "redrive")]:
        with patch.object(source, "name", name):
            assert text in startup_error(service)
    source.queue.denied = {"GetQueueAttributes"}
    assert "Allow sqs:GetQueueAttributes" in startup_error(service)


@standard
def test_name_and_url_of_one_queue_are_rejected(service):
    command = service.adapter.command

    def with_second_consumer(launch):
        module, arguments = command(launch)
        arguments.insert(1, f"email={service.source.queue.url}")
        return module, arguments

    with patch.object(service.adapter, "command", with_second_consumer):
        assert "share queue" in startup_error(service)


@both
def test_queue_that_is_tagged_for_another_consumer_is_rejected(service):
    service.source.queue.tags = {"team": "shop", "inbox-owner": "orders.email"}
    assert "orders.email and orders.credit share queue" in startup_error(service)
    service.source.queue.tags["inbox-owner"] = "orders.credit"
    service.publish(message("m"))
    service.start()
    service.assert_outcome(["m"])


@standard
def test_queue_of_another_account(service):
    source = service.source
    source.queue.account = source.dead.account = "222222222222"
    source.name = source.queue.url
    service.publish(message("good"), Message("bad", b"{"))
    worker = service.start()
    service.assert_outcome(["good"], dead=["bad"])
    assert f"from {source.queue.name} to {source.dead.url} as " in worker.log()
    assert ("x-inbox-source", source.queue.url) in service.dead_letters()[0].headers


@standard
def test_low_redrive_count_does_not_bypass_the_table(deploy):
    service = deploy(table=True)
    service.source.queue.max_receives = MAX_FAILURES - 1
    service.publish(message("bad", "fail"))
    worker = service.start(concurrency=2)
    service.assert_outcome([], dead=["bad"])
    assert worker.log().count("maxReceiveCount is 2, but the worker allows 3 failures") == 1


@standard
@pytest.mark.parametrize("denied", [(), ("GetQueueAttributes",)])
def test_table_needs_no_redrive_policy(deploy, denied):
    service = deploy(table=True)
    service.source.queue.dead = None
    service.source.queue.denied = denied
    service.publish(Message("bad", b"{"))
    service.start()
    service.assert_outcome([], dead=["bad"])


@pytest.mark.adapters("sqs", "service-bus-topic")
def test_durations_are_compared_with_the_spec(adapter, deploy):
    terms = {"time_to_live": "1d", "dead_letter_replay": "0d", "publisher_retry": "0d"}
    broker = {**adapter.broker, **terms, "lock_duration": "1m", "max_deliveries": 4}
    service = deploy(overrides=json.dumps({"broker": broker}))
    is_service_bus = adapter.name != "sqs"  # on SQS, the worker sets the visibility timeout itself
    if is_service_bus:
        service.source.entity.lock_seconds = 300
    worker = service.start()
    service.wait_until_healthy(worker)
    assert "is 345600s, but `broker.time_to_live` is 86400s" in worker.log()
    assert ("LockDuration is 300s, but `broker.lock_duration` is 60s" in worker.log()) == is_service_bus


@standard
def test_batch_requests_survive_a_failed_entry(deploy):
    service = deploy(batch=True)
    queue = service.source.queue
    ids = [f"m{number}" for number in range(31)]
    service.publish(*map(message, ids))
    queue.undeletable.add(message("m3").body.decode())
    worker = service.start()
    service.wait_until(lambda: len(queue.messages) == 1 and "InternalError" in worker.log(), "the other deletions")
    assert queue.calls["DeleteMessageBatch"] < len(ids) / 2
    queue.undeletable.clear()
    service.assert_outcome(ids)


@standard
def test_failed_deletion_does_not_repeat_the_dead_letter(service):
    service.publish(Message("bad", b"{"))
    stored = service.source.queue.messages[0]
    with service.source.rejecting_settlement():
        worker = service.start()
        service.wait_until(lambda: worker.log().count("cannot settle") >= 3, "repeated deletions")
    service.assert_outcome([], dead=["bad"])
    assert len(service.dead_letters()) <= stored.receives < 3


@standard
def test_denied_receive_is_unhealthy(service):
    service.source.queue.denied = {"ReceiveMessage"}
    worker = service.start()
    service.wait_until(lambda: worker.log().count("AccessDenied") >= 3, "repeated attempts")
    assert not worker.last_healthy()


@both
def test_long_polls_do_not_starve_deletes(service):
    """There are more long polls than the ten connections of a client's default pool."""
    loops = 12
    queue = service.source.queue
    service.adapter = copy(service.adapter)
    service.adapter.constants = {
        "_core/worker/loop_{io}.POLL_SECONDS": 1,
        "_core/brokers/sqs/client.LONG_POLL_SECONDS": 20,
    }
    service.publish(message("m", "block"))
    service.start(concurrency=loops)
    service.wait_for_call("m")
    service.wait_until(lambda: queue.long_polls == loops - 1, "a long poll from every idle loop")
    receives = queue.calls["ReceiveMessage"]
    service.controls.release("m")
    service.assert_outcome(["m"])
    # A delete that had waited for a connection would have outlasted those polls.
    assert queue.calls["ReceiveMessage"] - receives < loops - 2


@standard
def test_worker_agrees_with_moto(service):
    """An independent implementation guards against a mistake that the worker and the stand-in share."""
    pytest.importorskip("moto")
    with import_module("tests.brokers.transport.sqs").place() as queue:
        service.source = queue
        queue.send({"id": "good", "behavior": "fail once"})
        queue.send(b"{", "bad")
        service.start()
        service.wait_for_effects("good")
        service.wait_until(queue.is_empty, "an empty queue")
        assert set(queue.dead()) == {"bad"}


def test_visibility_timeout_outlasts_the_lease():
    pytest.importorskip("boto3")
    spec = {
        "inbox": "orders",
        "dialects": ["sqlite"],
        "key": {"event_id": "uuid"},
        "consumers": {"credit": {"effect": "external", "lease": "3m"}},
        "broker": {"kind": "sqs", "client": "boto3"},
    }
    assert import_module(f"{generated(json.dumps(spec)).__name__}.transport").SETTINGS.visibility_seconds > 180


@standard
@pytest.mark.parametrize("host", ["sqs", "sqs-fips", "vpce-1.sqs"])
def test_region_comes_from_the_endpoint(adapter, host):
    flavor = import_module(f"{package_for(adapter, Variant()).__name__}._core.brokers.sqs.flavor_sync")
    with patch("boto3.client") as create:
        flavor.connect(f"https://{host}.us-east-2.example", {})
    assert create.call_args.kwargs["region_name"] == "us-east-2"
