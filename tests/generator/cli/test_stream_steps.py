"""The steps for an added Kafka, NATS or Redis group, and for the ids that the Redis worker of 0.22 shortened."""

import json
from dataclasses import replace

import pytest

from inboxgen.repository.lock.file import format_lock
from tests.support.releases import Tree

KAFKA = {"kind": "kafka", "client": "confluent-kafka"}
NATS = {"kind": "nats", "client": "nats-py"}
REDIS = {"kind": "redis", "client": "faststream"}
HISTORY = "will read the whole history"
SHORTENED = "rename each shortened marker"


@pytest.fixture
def tree(tmp_path, without_package):
    return Tree(tmp_path)


def spec(broker, consumers=("credit",), **settings):
    base = {"inbox": "orders", "dialects": ["sqlite"], "api": "async", "key": {"message_id": "string(100)"}}
    return json.dumps(base | {"broker": broker, "consumers": consumers} | settings)


def record_release(tree, version):
    (tree.root / "orders.lock").write_text(format_lock(replace(tree.lock, version=version, generator="0" * 64)))


@pytest.mark.parametrize(
    ("broker", "command"),
    [
        (KAFKA, "--group 'mail;2' --topic TOPIC --reset-offsets --to-latest"),
        (NATS, "nats consumer add STREAM 'mail;2' --pull --deliver new"),
        (REDIS, "XGROUP CREATE STREAM 'mail;2' $"),
    ],
    ids=["kafka", "nats", "redis"],
)
def test_added_group_gets_its_step_once(tree, broker, command):
    assert HISTORY not in tree.generate(spec=spec(broker))
    output = tree.generate(spec=spec(broker, {"credit": {}, "email": {"broker_name": "mail;2"}}))
    assert output.count(HISTORY) == 1
    assert "decide where email starts" in output
    assert command.replace("'", "") in output.replace("'", "").replace('"', "")  # Windows has other quotes
    assert HISTORY not in tree.generate()


def test_renamed_consumer_keeps_its_group(tree):
    tree.generate(spec=spec(REDIS))
    assert HISTORY not in tree.generate(spec=spec(REDIS, {"booking": {"stored_as": "credit"}}))


def test_another_broker_has_only_new_groups(tree):
    tree.generate(spec=spec(REDIS))
    assert f"NATS durable consumer 'orders-credit' {HISTORY}" in tree.generate(spec=spec(NATS))


def test_added_task_has_no_history(tree):
    celery = {"kind": "celery", "client": "celery"}
    tree.generate(spec=spec(celery, api="sync", dead_letters=True))
    assert HISTORY not in tree.generate(spec=spec(celery, ["credit", "email"], api="sync", dead_letters=True))


@pytest.mark.parametrize(
    ("broker", "settings", "is_affected"),
    [
        (REDIS, {}, True),
        (REDIS, {"key": {"message_id": "digest"}}, True),
        (REDIS, {"producer": {"key": {"message_id": "header.order"}}}, True),
        (REDIS, {"producer": {"key": {"message_id": "body.id"}}}, False),
        (REDIS, {"key": {"message_id": "uuid"}}, False),
        (REDIS, {"key": "redis"}, False),
        (NATS, {}, False),
    ],
)
def test_upgrade_step_is_for_text_keys_in_redis_headers(tree, broker, settings, is_affected):
    assert SHORTENED not in tree.generate(spec=spec(broker, **settings))
    record_release(tree, "0.22.0")
    assert (SHORTENED in tree.generate()) == is_affected
    assert SHORTENED not in tree.generate()


@pytest.mark.parametrize("version", ["0.22.0", "0.4.0"])
def test_regenerate_prints_the_upgrade_step(tree, version):
    tree.generate(spec=spec(REDIS))
    record_release(tree, version)
    assert SHORTENED in tree.inboxgen("regenerate").output
