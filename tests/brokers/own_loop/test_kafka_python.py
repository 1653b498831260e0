"""The guide's row for kafka-python, on a real broker."""

from contextlib import closing

import pytest

from tests.brokers.own_loop.harness import AFTER_THE_FAILURE, KILLED_BEFORE_COMMIT, event
from tests.brokers.own_loop.kafka import Topic
from tests.brokers.own_loop.table_rows import FAILING, PROCESS, SETTINGS, Row, Workers

pytest.importorskip("kafka")

ROW = Row(SETTINGS, "kafka-python")
MANUAL_COMMITS = ROW.code[0]

LOOP = """
import json
import logging
import time

from kafka import KafkaConsumer, TopicPartition
from kafka.errors import KafkaError

consumer = KafkaConsumer(
    SOURCE,
    bootstrap_servers=URL,
    group_id=GROUP,
    auto_offset_reset="earliest",
    auto_commit_interval_ms=10,
    heartbeat_interval_ms=1000,
    session_timeout_ms=TIMEOUT_SECONDS * 1000,
    {options}
)
for record in consumer:
    try:
        process(json.loads(record.value))
    except Exception:
        logging.exception("The record failed")
        if {seeks}:
            consumer.seek(TopicPartition(record.topic, record.partition), record.offset)
        time.sleep(RETRY_SECONDS)
    else:
        if not consumer.config["enable_auto_commit"]:
            try:
                consumer.commit()
            except KafkaError:  # On a busy machine, the short session can expire.
                logging.exception("The commit failed")
"""


class Loop(Workers):
    starts_warm = True  # It has no child processes.


@pytest.fixture
def loop(own_loop):
    with closing(Topic()) as topic:

        def loop(options, *, seeks):
            files = {"loop.py": PROCESS + LOOP.format(options=options, seeks=seeks)}
            return closing(own_loop("loop", topic, files=files, service_class=Loop))

        yield loop


def test_the_rows_settings_survive_a_failure_and_a_kill(loop):
    assert ROW.code[1:] == ["seek()", "poll()"]
    assert "Iterate over the consumer instead" in ROW.advice
    with loop(MANUAL_COMMITS, seeks=True) as service:
        service.start()
        service.survive_failures(1)
        service.kill_before_commit()
        service.start()
        service.expect_recovery()
        service.expect_once([FAILING, KILLED_BEFORE_COMMIT])


@pytest.mark.parametrize("options", ["", MANUAL_COMMITS], ids=["defaults", "manual commits"])
def test_without_seek_the_next_commit_skips_a_failed_record(loop, options):
    assert ROW.otherwise == "Skipped by the next commit"
    with loop(options, seeks=False) as service:
        service.fail(1)
        service.broker.publish(event(AFTER_THE_FAILURE))
        service.start(TIMEOUT_SECONDS="60")  # A rebalance could deliver the record again.
        service.expect_once([AFTER_THE_FAILURE])
        assert service.attempts() == 1
