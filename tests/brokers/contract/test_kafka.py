"""Behavior that only Kafka has: groups, offsets, transactions, compaction and SASL."""

import json
import re
import time
from contextlib import closing
from importlib import import_module
from inspect import getsource
from textwrap import dedent
from unittest.mock import patch

import pytest

from inboxgen.runtime.deliveries.decisions import Action, Decision
from tests.brokers.contract.adapter import MAX_FAILURES, Message
from tests.brokers.contract.packages import Variant, package_for
from tests.brokers.contract.service import message
from tests.brokers.transport.servers import kafka_settings, kafka_user, private_kafka
from tests.brokers.transport.workers import wait_until
from tests.support.generated import Change

confluent_kafka = pytest.importorskip("confluent_kafka")
kafka = import_module("tests.brokers.contract.adapters.kafka")
pytestmark = pytest.mark.adapters("kafka")
DAY_MS = 86_400_000
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
SHORT_RETENTION = json.dumps(
    {"broker": kafka.Kafka.broker | {"time_to_live": "1d", "dead_letter_replay": "0d", "publisher_retry": "0d"}}
)


def startup_error(worker):
    assert worker.wait() == 3
    assert "Traceback" not in worker.log()
    return worker.log()


def generated_module(adapter, name):
    return import_module(f"{package_for(adapter, Variant()).__name__}.{name}")


def test_invalid_urls_are_rejected(service, source):
    errors = {
        "127.0.0.1:9092": "must have the form kafka://host:9092?SETTING=VALUE",
        "kafka://me:secret@127.0.0.1:9092": "must have the form kafka://host:9092?SETTING=VALUE",
        f"{source.url}&enable.auto.commit=true": "would lose messages",
        f"{source.url}&misspelled=1": "No such configuration property",
        f"{source.url}&sasl.password=secret": "Authentication failed",
    }
    for url, expected in errors.items():
        log = startup_error(service.start(broker_url=url))
        assert expected in log
        assert "secret" not in log


def test_only_percent_escapes_are_decoded_in_the_url(adapter):
    settings_of = generated_module(adapter, "_core.brokers.kafka.configuration").settings_of
    assert settings_of("kafka://127.0.0.1:1?sasl.password=ab+c/d=#%26%20%2B")["sasl.password"] == "ab+c/d=#& +"


def test_missing_acls_are_reported_at_startup(service, source):
    with kafka_user(("TOPIC", "*", "ALL")) as settings:
        assert "Group authorization failed" in startup_error(service.start(broker_url=kafka.url_of(settings)))


def test_dead_letter_topic_is_required_only_without_the_table(deploy, source):
    service = deploy(table=True)
    source.delete(source.dead_name)
    assert f"cannot find topic {source.dead_name}" in startup_error(service.start(variant=Variant()))
    service.publish(message("good"), Message("bad", b"{"))
    service.start()
    service.assert_outcome(["good"], dead=["bad"])


def test_group_in_the_url_cannot_be_shared_with_another_process(service, source, adapter, monkeypatch):
    command = adapter.command
    problem = f"consumers orders.credit and orders.email share the group.id {source.group}"

    def start_email():
        with monkeypatch.context() as patch:
            patch.setattr(adapter, "command", lambda launch: command(launch._replace(consumer="email")))
            return service.start(broker_url=f"{source.url}&group.id={source.group}")

    def is_noticed():
        service.publish(message("m", group=0), message("m", group=1))  # gives both something to commit
        return problem in email.log()

    email = start_email()
    service.wait_until_healthy(email)
    assert f"email uses the group.id {source.group} from the client settings" in email.log()
    service.start()
    service.wait_until(is_noticed, "the running worker to notice the other consumer")
    email.stop()
    service.publish(message("last"))
    service.wait_until(source.is_settled, "the commits of credit")
    assert problem in startup_error(start_email())


@pytest.mark.parametrize("metadata", ["1766620800000", "inboxgen failures=many"])
def test_other_clients_metadata_is_not_a_crash_count(service, source, metadata):
    service.publish(message("done"), message("m"))
    source.commit(1, metadata)
    service.start()
    service.assert_outcome(["m"])


def test_restarts_during_a_retry_are_not_crashes(service):
    service.publish(message("m", "time out"))
    service.stop_after_each_attempt("m", workers=MAX_FAILURES + 1)
    service.controls.release("m")
    service.start()
    service.assert_outcome(["m"])


def test_aborted_transactions_are_skipped_and_leave_no_lag(service, source):
    producer = source.new_producer({"transactional.id": source.name})
    producer.init_transactions(kafka.TIMEOUT_SECONDS)
    service.start()
    for name in ("aborted-first", "committed", "aborted-last"):
        producer.begin_transaction()
        source.publish(message(name), producer)
        end = producer.commit_transaction if name == "committed" else producer.abort_transaction
        end(kafka.TIMEOUT_SECONDS)
    service.wait_until(lambda: source.committed()[0].offset == 6, "a commit after three records and three markers")
    service.assert_outcome(["committed"])


def test_record_does_not_inherit_the_crashes_of_a_compacted_one(service, source):
    source.recreate(COMPACTED)
    source.publish(message("old", "block"), key="account")
    worker = service.start("--grace", "0")
    service.wait_for_call("old")
    worker.stop()
    service.wait_until(lambda: source.is_balanced(0), "an empty group")
    metadata = source.committed()[0].metadata
    assert "failures=0" in metadata
    source.commit(0, metadata.replace("failures=0", f"failures={MAX_FAILURES}"))
    source.publish(message("new"), key="account")
    # A later timestamp closes the segment, which the cleaner would otherwise skip.
    source.publish(message("last"), key="other", timestamp=int(1000 * time.time()) + 1000)
    service.wait_until(lambda: source.records(source.name)[0].offset() == 1, "compaction")
    service.start()
    service.assert_outcome(["new", "last"])


def test_records_deleted_before_they_were_read_are_logged(service, source):
    service.publish(message("deleted"), message("kept"))
    source.commit(0)
    kafka.results(source.admin.delete_records([confluent_kafka.TopicPartition(source.name, 0, 1)]))
    worker = service.start()
    service.assert_outcome(["kept"])
    service.wait_until(lambda: "Offset out of range" in worker.log(), "the warning")


def test_header_name_that_is_not_utf8_affects_only_its_record(service, source):
    service.publish(message("bad", headers=[("?name", b"value")]), message("good"))
    with source.proxied() as (url, proxy):
        # The Python client cannot produce such a name, and does not verify checksums by default.
        rewrite = proxy.rewrite
        proxy.rewrite = lambda data, to_client: rewrite(data, to_client).replace(b"?name", b"\xffname")
        worker = service.start(broker_url=f"{url}&socket.timeout.ms=30000")
        service.assert_outcome(["good"], dead=[None])
        assert not worker.has_reconnected()


@pytest.mark.parametrize(
    ("check_crcs", "compression", "intact", "corrupt"),
    [
        ("false", "gzip", b"\x1f\x8b\x08\0\0\0\0\0", b"not gzip"),
        # After a checksum error, librdkafka resumes parsing at a wrong position, and some bytes there make it abort.
        # Without compression, that position is always inside the padding.
        ("true", "none", b"padding", b"PADDING"),
    ],
    ids=["compression", "checksum"],
)
def test_unreadable_batch_blocks_only_its_partition(service, source, check_crcs, compression, intact, corrupt):
    service.publish(message("before"))
    producer = source.new_producer({"compression.type": compression})
    source.publish(message("bad", headers=[("padding", "x" * 1000)]), producer)
    service.publish(message("after"))
    with source.proxied() as (url, proxy):
        # Kafka would not store an invalid batch.
        rewrite = proxy.rewrite
        proxy.rewrite = lambda data, to_client: rewrite(data, to_client).replace(intact, corrupt)
        worker = service.start(broker_url=f"{url}&socket.timeout.ms=30000&check.crcs={check_crcs}")
        service.wait_until(lambda: worker.log().count(f"cannot read {source.name}/0/1") > 1, "two failed fetches")
        service.publish(message("other", group=1))
        service.wait_for_effects("before", "other")
        service.wait_until_unhealthy(worker)
        proxy.rewrite = rewrite
        service.assert_outcome(["before", "other", "bad", "after"])
        assert service.effects()[2:] == ["bad", "after"]
        service.wait_until_healthy(worker)
        assert not worker.has_reconnected()


def test_dead_letter_of_a_large_compressed_record_is_complete(service, source):
    body = b"{".ljust(3_000_000)
    timestamp = int(1000 * time.time()) - DAY_MS
    producer = source.new_producer({"compression.type": "zstd"})
    source.publish(Message("bad", body), producer, key=b"\xff", timestamp=timestamp)
    service.start()
    service.assert_outcome([], dead=["bad"])
    letter = source.records(source.dead_name)[0]
    headers = dict(letter.headers())
    assert (len(letter.value()), letter.key()) == (len(body), b"\xff")
    assert headers["x-inbox-consumer"] == b"credit"
    assert headers["x-inbox-place"].decode() == f"{source.name}/0/0"
    assert int(headers["x-inbox-timestamp"]) == timestamp


def test_dead_letter_is_sent_although_a_tracer_has_replaced_the_producer(adapter, source, deploy, monkeypatch):
    class TracedProducer(confluent_kafka.Producer):
        def produce(self, *arguments, headers, **options):
            headers["traceparent"] = "another trace"  # like ddtrace, this fails on a list
            super().produce(*arguments, headers=headers, **options)

    tracer = f"import confluent_kafka\n{dedent(getsource(TracedProducer))}confluent_kafka.Producer = TracedProducer\n"
    first_import = "from typing import Any\n"
    change = Change("_core/brokers/kafka/dead_letters", first_import, tracer + first_import)
    monkeypatch.setattr(adapter, "changes", (*adapter.changes, change))
    monkeypatch.setattr(confluent_kafka, "Producer", confluent_kafka.Producer)  # in case this process imports it
    service = deploy()
    repeated = [("hop", b"first"), ("hop", b"second")]
    service.publish(Message("bad", b"{", repeated), message("next"))
    service.start()
    service.assert_outcome(["next"], dead=["bad"])
    assert [header for header in source.dead_letters()[0].headers if header[0] == "hop"] == repeated


def test_dead_letter_omits_headers_that_are_too_large(service, source):
    service.publish(Message("bad", b"{", headers=[("trace", b"x" * 5000)]))
    service.start(broker_url=f"{source.url}&message.max.bytes=3000")
    service.wait_until(source.is_settled, "the record to be settled")
    (letter,) = source.records(source.dead_name)
    headers = dict(letter.headers())
    assert "trace" not in headers
    assert letter.key() == headers["x-inbox-value-at"] == f"{source.name}/0/0".encode()


def test_worker_rejoins_after_a_handler_exceeds_the_poll_interval(service, source):
    service.publish(message("slow", "block"), message("next"))
    worker = service.start(broker_url=f"{source.url}&max.poll.interval.ms=1500")
    service.wait_for_call("slow")
    service.wait_until(lambda: not source.is_balanced(1), "the worker to leave the group")
    service.controls.release("slow")
    service.assert_outcome(["slow", "next"])
    assert "rejoining group" in worker.log()


@pytest.fixture
def receiver(adapter, source):
    """An open receiver without a worker."""
    package = package_for(adapter, Variant()).__name__
    worker = import_module(f"{package}.worker").WORKER
    subscription = import_module(f"{package}._core.worker.protocol").Subscription(
        worker, "credit", source.name, f"{source.url}&session.timeout.ms=45000"
    )
    receiver_class = import_module(f"{package}._core.brokers.kafka.receiver_sync").KafkaReceiver
    with closing(receiver_class(import_module(f"{package}.transport").SETTINGS, subscription)) as opened:
        opened.open()
        yield opened


def receive(receiver, count):
    messages = []
    wait_until(lambda: messages.extend(receiver.receive(count, 0.1)) or len(messages) == count, "the records")
    return messages


def test_partitions_take_turns(receiver, source):
    for partition in (0, 0, 1, 1):
        source.publish(message("m", group=partition))
    receiver.release(receive(receiver, 4))
    partitions = [receive(receiver, 1)[0].group for _ in range(4)]
    assert partitions in (["0", "1", "0", "1"], ["1", "0", "1", "0"])


def test_record_is_retried_although_its_failure_cannot_be_committed(receiver, source, caplog):
    source.publish(message("m"))
    (failed,) = receive(receiver, 1)
    denial = confluent_kafka.KafkaError(confluent_kafka.KafkaError.GROUP_AUTHORIZATION_FAILED)
    # A revoked ACL would also reject the heartbeats, at a time that the test cannot control.
    with patch.object(receiver._member.group, "commit_within", side_effect=confluent_kafka.KafkaException(denial)):
        receiver.retry(failed, Decision(Action.RETRY, 0, {"x-inbox-failures": 1}))
    assert "cannot commit the offsets" in caplog.text
    assert receive(receiver, 1)[0].raw.offset == 0
    assert "failures=1" in source.committed()[0].metadata


def test_limits_of_the_dead_letter_topic_stop_the_worker_until_they_are_removed(service, source):
    source.delete(source.dead_name)
    limits = {"retention.ms": "604800000", "retention.bytes": "1000000", "cleanup.policy": "compact,delete"}
    source.create(source.dead_name, partitions=1, config=limits)
    service.publish(message("valid"), Message("invalid", b"{"))
    error = startup_error(service.start(variant=Variant()))
    assert f"topic {source.dead_name} has retention.ms=604800000, retention.bytes=1000000, cleanup.policy=" in error
    assert not service.effects()

    (advice,) = re.findall(r"Set (.+?)\. Or add `dead_letters: true`", error)
    assert advice == "retention.ms=-1, retention.bytes=-1, cleanup.policy=delete"
    source.configure(source.dead_name, dict(setting.split("=") for setting in advice.split(", ")))
    service.start(variant=Variant())
    service.assert_outcome(["valid"], dead=["invalid"])


def test_record_older_than_the_retention_needs_a_backfill(deploy, source):
    service = deploy(overrides=SHORT_RETENTION)
    old = int(1000 * time.time()) - 100 * DAY_MS
    source.publish(message("old"), timestamp=old)
    worker = service.start()
    service.assert_outcome([], dead=["old"])
    assert "retention.ms=-1 exceeds `broker.time_to_live`" in worker.log()
    assert "can delete dead letters" not in worker.log()
    worker.stop()
    source.publish(message("backfilled"), timestamp=old)
    service.start("--backfill", broker_url=source.least_privilege_url())
    service.assert_outcome(["backfilled"], dead=["old"])


def test_offsets_are_committed_per_batch(deploy, source):
    service = deploy(batch=True)
    ids = [f"m{number}" for number in range(200)]
    service.publish(*map(message, ids))
    with source.proxied() as (url, proxy):
        service.start(broker_url=url)
        service.assert_outcome(ids)
    assert 0 < proxy.commits < len(ids) / 4


@pytest.mark.parametrize(
    ("settings", "batch"),
    [
        ({}, True),
        ({"partition.assignment.strategy": "cooperative-sticky"}, False),
        ({"group.protocol": "consumer"}, True),
    ],
    ids=["eager", "cooperative", "consumer-protocol"],
)
def test_paused_partitions_keep_their_order_across_rebalances(deploy, source, settings, batch):
    service = deploy(batch=batch)
    url = kafka.url_of(source.worker_settings | settings)
    ids = [[f"{group}-{number}" for number in range(8)] for group in (0, 1)]
    for group, names in enumerate(ids):
        service.publish(*(message(name, "time out" if name.endswith("2") else None, group=group) for name in names))
    service.start("--prefetch", "4", broker_url=url)
    service.wait_for_call("0-2")
    service.wait_for_call("1-2")
    second = service.start(broker_url=url)
    service.wait_until(lambda: "will be retried" in second.log(), "a delivery to the second worker")
    assert second.stop() == 0
    service.controls.release("0-2")
    service.controls.release("1-2")
    service.assert_outcome(ids[0] + ids[1])
    assert sorted(service.effects(), key=lambda name: name[0]) == ids[0] + ids[1]


def test_worker_survives_a_broker_restart(service, tmp_path):
    with private_kafka(tmp_path) as node:
        settings = kafka_settings(node.url)
        with closing(kafka.Topic(settings, settings)) as topic:
            service.source = topic
            service.publish(message("before"), message("in-flight", "block"))
            worker = service.start("--stall-timeout", "1")
            service.wait_for_call("in-flight")
            node.stop()
            service.controls.release("in-flight")
            service.wait_for_effects("in-flight")
            service.wait_until_unhealthy(worker)
            node.start()
            service.publish(message("after"), Message("bad", b"{"))
            service.assert_outcome(["before", "in-flight", "after"], dead=["bad"])
            service.wait_until_healthy(worker)
