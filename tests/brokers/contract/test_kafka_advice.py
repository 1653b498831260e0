"""Following the advice on a new Kafka group or epoch keeps the position of each consumer."""

import json
import re
from unittest.mock import patch

import pytest

from tests.brokers.contract.advice import apply_without_markers, assert_effects, start_email
from tests.brokers.contract.kafka_offsets import email_group, next_epoch, offsets, set_offset, set_offset_as_advised
from tests.brokers.contract.service import message

pytestmark = pytest.mark.adapters("kafka")
METADATA = "inboxgen failures=0 in_flight_end=0 topic_id=%s owner=orders.credit epoch=1"


def process_history(service):
    """Let both consumers pass a record that has no marker."""
    service.publish(message("history"))
    apply_without_markers(service, "history", "history")
    service.source.commit(1)


@pytest.mark.parametrize(
    ("topic_id", "added", "error"),
    [
        (None, 1, "was recreated: .* A new epoch repeats every processed record"),
        (None, 3, "or has lost records: .* A new epoch repeats every processed record"),
        ("original", 3, "committed for topic id .* with --to-offset .* also change `epoch`"),
        ("truncated", 1, "skip any unprocessed ones, .* with --to-offset .* also change `epoch`"),
    ],
    ids=["shorter", "regrown", "copied-offsets", "beyond-the-end"],
)
def test_new_epoch_on_a_copy_that_lacks_the_last_records(deploy, source, topic_id, added, error):
    service = deploy(overrides=json.dumps({"key": "kafka"}))
    process_history(service)
    set_offset(source, email_group(source), 0, 1)  # it has not read any further
    service.publish(message("copied"), message("lost"), message("lost"))
    worker = service.start()
    before = ["history", "history", "copied", "lost", "lost"]
    service.assert_outcome(before)
    worker.stop()
    source.recreate()
    service.wait_until(lambda: offsets(source)[0] < 0, "Kafka to delete the offsets")
    service.publish(message("history"), message("copied"), *[message("new")] * added)
    if topic_id:
        source.commit(4, METADATA % topic_id)
    rejected = service.start()
    assert rejected.wait() == 3
    assert re.search(error, rejected.log())

    for group, first_unprocessed in ((source.group, 2), (email_group(source), 1)):
        set_offset_as_advised(source, rejected.log(), group, first_unprocessed)
    variant = next_epoch(service)
    service.start(variant=variant)
    start_email(service, variant=variant)
    service.publish(message("last"))
    assert_effects(service, [*before, "copied", *["new"] * added * 2, "last", "last"])


def test_consumer_that_leaves_a_shared_group_keeps_its_position(service, source):
    process_history(service)
    service.publish(message("missed"))
    worker = service.start()
    service.assert_outcome(["history", "history", "missed"])
    worker.stop()
    rejected = start_email(service, broker_url=f"{source.url}&group.id={source.group}")
    assert rejected.wait() == 3
    assert f"--describe --group {source.group}`" in rejected.log()
    assert "does not get the records that it has already missed" in rejected.log()

    set_offset_as_advised(source, rejected.log(), email_group(source), offsets(source)[0])
    service.start()
    start_email(service)
    service.publish(message("last"))
    assert_effects(service, ["history", "history", "missed", "last", "last"])


def test_consumers_of_one_process_keep_their_positions_in_separate_groups(service, source, adapter):
    process_history(service)
    command = adapter.command

    def with_second_consumer(launch):
        module, arguments = command(launch)
        return module, ["run", f"email={source.name}", *arguments[1:]]

    with patch.object(adapter, "command", with_second_consumer):
        rejected = service.start(broker_url=f"{source.url}&group.id={source.group}")
    assert rejected.wait() == 3
    assert f"email and credit share the group.id {source.group}" in rejected.log()
    assert "Traceback" not in rejected.log()

    set_offset_as_advised(source, rejected.log(), email_group(source), offsets(source)[0])
    service.start()
    start_email(service)
    service.publish(message("last"))
    assert_effects(service, ["history", "history", "last", "last"])


def test_an_early_inbox_resumes_two_topics_from_the_offsets_of_their_shared_group(deploy, source, adapter, resources):
    service = deploy(legacy=("broker_checks",))
    command = adapter.command
    shared_url = f"{source.url}&group.id={source.group}"
    service.publish(message("committed", group=0), message("waiting", group=0))
    source.commit(1)
    with adapter.source(resources.server) as other:
        other.publish(message("other topic"))

        def with_second_consumer(launch):
            module, arguments = command(launch)
            return module, ["run", f"email={other.name}", *arguments[1:]]

        with patch.object(adapter, "command", with_second_consumer):
            worker = service.start(broker_url=shared_url)
        assert_effects(service, ["waiting", "other topic"])
        worker.stop()
