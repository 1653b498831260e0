"""What a NATS stream can withhold or add: unmatched filters, removed messages and schedules."""

import json
import re
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest

from tests.brokers.contract.nats_startup import start_filtered, startup_error
from tests.brokers.contract.service import message
from tests.brokers.transport.nats import PlainClient, private_server

pytestmark = pytest.mark.adapters("nats")
BY_POSITION = json.dumps({"key": "nats"})


def set_subjects(source, *suffixes, **config):
    subjects = [f"{source.name}.{suffix}" for suffix in suffixes]
    source.client.call(f"STREAM.UPDATE.{source.name}", name=source.name, subjects=subjects, **config)


def removals(*workers):
    return [int(count) for worker in workers for count in re.findall(r"(\d+) messages were removed", worker.log())]


def schedule(source, message_id, pattern):
    headers = [("message_id", message_id), ("Nats-Schedule", pattern), ("Nats-Schedule-Target", f"{source.name}.due")]
    source.publish(message(message_id, headers=headers), f"{source.name}.plan.{message_id}")


def at(seconds):
    return f"@at {datetime.now(UTC) + timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def test_filter_that_matches_no_subject_is_rejected_before_a_durable_exists(service, source):
    set_subjects(source, "orders.*", "refunds.>")
    source.publish(message("paid"), f"{source.name}.orders.paid")
    for wrong in ("order.paid", "orders.paid.eu", "refunds"):
        error = startup_error(start_filtered(service, ["orders.paid", wrong]))
        assert f"{source.name}.{wrong} matches no subject of stream" in error
    assert "error" in source.durable()
    start_filtered(service, ["*.paid", "refunds.eu.>"])
    service.assert_outcome(["paid"])


def test_durable_keeps_its_filter_for_a_subject_that_was_removed(service, source):
    source.create_durable(filter_subject=f"{source.name}.old")
    source.publish(message("waiting"), f"{source.name}.old")
    set_subjects(source, "new")
    assert "omit the subjects" in startup_error(start_filtered(service, ["old"]))
    service.start()
    service.assert_outcome(["waiting"])


@pytest.mark.parametrize("kind", ["mirror", "sources", "subject_transform"])
def test_filter_can_name_a_subject_that_the_stream_does_not_list(service, source, kind):
    name, origin = source.name, f"{source.name}-origin"
    source.client.call(f"STREAM.DELETE.{name}")
    source.client.call(f"STREAM.CREATE.{origin}", name=origin, subjects=[f"{name}.paid"])
    config = {
        "mirror": {"mirror": {"name": origin}},
        "sources": {"subjects": [name], "sources": [{"name": origin}]},
        "subject_transform": {"subjects": [name], "subject_transform": {"src": name, "dest": f"{name}.paid"}},
    }[kind]
    source.client.call(f"STREAM.CREATE.{name}", name=name, **config)
    source.publish(message("m"), name if kind == "subject_transform" else f"{name}.paid")
    start_filtered(service, ["paid"])
    service.assert_outcome(["m"])


def test_messages_that_are_removed_during_a_handler_are_reported_once(service, source):
    source.create(max_msgs=2)
    service.publish(message("slow", "block"))
    worker = service.start()
    service.wait_for_call("slow")
    service.publish(*map(message, "abcde"))
    service.controls.release("slow")
    service.assert_outcome(["slow", "d", "e"])
    worker.stop()
    service.publish(message("last"))
    successor = service.start()
    service.assert_outcome(["slow", "d", "e", "last"])
    assert removals(worker, successor) == [3]


@pytest.mark.parametrize("policy", ["all", "new", "last_per_subject"])
def test_history_retries_and_other_loops_are_no_loss(service, source, policy):
    source.create(max_msgs=20)
    for number in range(22):
        source.publish(message(f"old{number}"), f"{source.name}.{'first' if number == 2 else 'other'}")
    source.create_durable(deliver_policy=policy, **({"filter_subject": ">"} if policy == "last_per_subject" else {}))
    old = {"all": range(2, 22), "new": (), "last_per_subject": (2, 21)}[policy]
    applied = [f"old{number}" for number in old]
    worker = service.start(concurrency=3)
    service.assert_outcome(applied)
    service.publish(message("bad", "fail"), *map(message, "abcdef"))
    service.assert_outcome([*applied, *"abcdef"], dead=["bad"])
    service.publish(message("last"))
    service.assert_outcome([*applied, *"abcdef", "last"], dead=["bad"])
    assert removals(worker) == []


@pytest.mark.parametrize("retention", ["limits", "workqueue", "interest"])
def test_schedule_is_applied_once_when_it_is_due(deploy, source, retention):
    service = deploy(overrides=BY_POSITION)
    source.create(retention=retention, allow_msg_schedules=True)
    worker = service.start()
    service.wait_until_healthy(worker)
    schedule(source, "tomorrow", at(86400))
    schedule(source, "soon", at(3))
    service.publish(message("now"))
    service.wait_for_effects("now", "soon")
    service.publish(message("last"))
    service.wait_for_effects("last")
    assert sorted(service.effects()) == ["last", "now", "soon"]
    assert source.client.call(f"STREAM.MSG.GET.{source.name}", last_by_subj=f"{source.name}.plan.tomorrow")
    assert source.durable()["num_pending"] == 0
    assert worker.problems() == 0


def test_schedule_that_fires_while_the_worker_is_stopped_is_no_loss(service, source):
    source.create(allow_msg_schedules=True)
    service.publish(message("first"))
    worker = service.start()
    service.assert_outcome(["first"])
    worker.stop()
    schedule(source, "due", at(0))
    service.wait_until(lambda: source.client.call(f"STREAM.INFO.{source.name}")["state"]["last_seq"] == 3, "the copy")
    worker = service.start()
    service.assert_outcome(["first", "due"])
    assert worker.problems() == 0


def test_limit_that_waiting_schedules_can_reach_is_named(service, source):
    source.create(retention="workqueue", allow_msg_schedules=True)
    source.create_durable(max_ack_pending=5)
    schedule(source, "tomorrow", at(86400))
    service.publish(message("now"))
    worker = service.start()
    service.wait_for_effects("now")
    assert "stops delivering once 5 schedules are waiting" in worker.log()
    assert service.effects() == ["now"]


def test_repeating_schedule_is_applied_each_time_by_position(deploy, source):
    service = deploy(overrides=BY_POSITION)
    source.create(allow_msg_schedules=True)
    schedule(source, "tick", "@every 1s")
    service.start()
    service.wait_until(lambda: service.effects().count("tick") >= 2, "two occurrences")


def test_repeating_schedule_with_one_id_is_dead_lettered_instead_of_skipped(service, source):
    source.create(allow_msg_schedules=True)
    schedule(source, "tick", "@every 1s")
    worker = service.start()
    service.wait_until(lambda: len(service.dead_letters()) >= 2, "two dead letters")
    assert service.effects() == []
    assert worker.log().count("Use `key: nats`") == 1


def test_schedule_header_has_no_meaning_on_an_older_server(service, source):
    with private_server(oldest=True) as server, closing(PlainClient(server.port)) as client:
        service.source = type(source)(server, client)
        schedule(service.source, "m", at(86400))
        service.start()
        service.assert_outcome(["m"])
