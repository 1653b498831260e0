"""The longest pause of a worker and of a plain consumer, while each node of a Kafka cluster restarts.

Both read the same topic. Exits with 1 if the worker's pause is more than twice as long, if it reconnects, or if its
effects are not exactly those of the records, in order.

Run: python -m tests.benchmarks.kafka_restart
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import pairwise
from threading import Event
from time import sleep
from uuid import uuid4

from confluent_kafka import KafkaException, Producer

from tests.benchmarks.consumer_process import PLAIN, SINGLE, WARM_UP_MESSAGES, running
from tests.brokers.clusters.kafka import KafkaCluster
from tests.brokers.clusters.nodes import NODES
from tests.brokers.transport.workers import wait_until

TOPIC = "payments"
REPLICAS = [[0, 1, 2], [1, 2, 0], [2, 0, 1]]  # each node leads one partition
RECORDS_PER_SECOND = 30
SETTLING_SECONDS = 3
TIMEOUT_SECONDS = 120
AIM = 2


class SharedTopic:
    """The source of both consumers. Its records are numbered, and go to the partitions in turn."""

    kind = "kafka"
    client = "confluent-kafka"
    api = "sync"
    driver = "psycopg"
    name = TOPIC

    def __init__(self, cluster):
        self.url = cluster.url
        self.count = 0
        self._admin = cluster.admin
        self._producer = Producer(cluster.settings | {"enable.idempotence": True})
        cluster.create(TOPIC, REPLICAS)
        cluster.create(f"{TOPIC}.dead", REPLICAS, {"retention.ms": "-1"})

    def publish(self, amounts):
        """Make the topic hold the records up to the end of this range."""
        while self.count < amounts.stop:
            body = json.dumps({"amount": self.count})
            headers = {"message_id": str(uuid4())}
            self._producer.produce(TOPIC, body, partition=self.count % len(REPLICAS), headers=headers)
            self.count += 1

    def feed(self, stop):
        while not stop.wait(1 / RECORDS_PER_SECOND):
            self.publish(range(self.count + 1))

    def is_replicated(self):
        with suppress(KafkaException):
            topics = self._admin.list_topics(timeout=5).topics.values()
            return all(len(partition.isrs) == 3 for topic in topics for partition in topic.partitions.values())
        return False

    def close(self):
        """The topic is deleted with its cluster."""


def restart_under_load(cluster, topic):
    stop = Event()
    with ThreadPoolExecutor() as threads:
        feeding = threads.submit(topic.feed, stop)
        try:
            for node in NODES:
                sleep(SETTLING_SECONDS)
                cluster.stop(node)
                cluster.start(node)
                wait_until(topic.is_replicated, "the node to catch up", TIMEOUT_SECONDS)
            sleep(SETTLING_SECONDS)
        finally:
            stop.set()
        feeding.result()


def by_partition(ledger):
    return [[row for row in ledger if row[0] % len(REPLICAS) == number] for number in range(len(REPLICAS))]


def longest_pause(ledger):
    """Return the longest time between two effects of one partition, after the warm-up."""
    partitions = by_partition([row for row in ledger if row[0] >= WARM_UP_MESSAGES])
    return max((later - earlier).total_seconds() for rows in partitions for (_, earlier), (_, later) in pairwise(rows))


def has_each_record_once(ledger, count):
    """Return whether each partition's effects are its records, in order."""
    amounts = [[amount for amount, _ in rows] for rows in by_partition(ledger)]
    return amounts == [list(range(number, count, len(REPLICAS))) for number in range(len(REPLICAS))]


def main():
    with ExitStack() as stack:
        cluster = KafkaCluster(stack)
        topic = SharedTopic(cluster)
        plain, worker = (stack.enter_context(running(lambda _: topic, variant)) for variant in (PLAIN, SINGLE))
        restart_under_load(cluster, topic)
        for consumer in (plain, worker):
            wait_until(
                lambda consumer=consumer: len(dict(consumer.ledger())) == topic.count, "all effects", TIMEOUT_SECONDS
            )
        plain_pause, worker_pause = longest_pause(plain.ledger()), longest_pause(worker.ledger())
        is_exact = has_each_record_once(worker.ledger(), topic.count)
        log = worker.log()
    reconnects = log.count("trying again")
    ratio = worker_pause / plain_pause
    print(*(line for line in log.splitlines() if "ERROR" in line or "postponing" in line), sep="\n", file=sys.stderr)
    print("| Longest pause: plain consumer | Worker | Ratio | Reconnects | Records | Each applied once, in order |")
    print("|---|---|---|---|---|---|")
    cells = f"{plain_pause:.1f} s", f"{worker_pause:.1f} s", f"{ratio:.2f}", reconnects, f"{topic.count:,}"
    print("|", *(f"{cell} |" for cell in cells), "yes |" if is_exact else "no |")
    return ratio <= AIM and is_exact and not reconnects


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
