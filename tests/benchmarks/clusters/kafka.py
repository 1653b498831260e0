"""An unclean leader election on Kafka, with offset keys, and the recovery that the workers print."""

import re
import signal
from contextlib import ExitStack, closing, suppress

from confluent_kafka import Consumer, KafkaException, TopicPartition

from tests.brokers.clusters.kafka import KafkaCluster
from tests.brokers.clusters.service import Service
from tests.brokers.clusters.traffic import PATIENCE_SECONDS, Message
from tests.brokers.clusters.trial import count
from tests.brokers.transport.workers import wait_until

REPLICAS = [[0, 1], [1, 0]] * 2  # stopping node 1 is a clean election for one partition of each worker
UNSAFE = {"unclean.leader.election.enable": "true", "min.insync.replicas": "1"}
MESSAGES = [Message(number) for number in range(80)]
KEPT, LOST, NEW = MESSAGES[:20], MESSAGES[20:40], MESSAGES[40:]
RESET = re.compile(r"--topic \S+:(\d+) --to-offset (\d+) --execute")


def unclean_election(stack, cluster):
    """Only node 0 gets the `LOST` records. It crashes, and node 1 gives their offsets to `NEW` ones.

    One service sees the shortened partitions. The other is suspended until they have grown past its offsets.
    """
    services = running, suspended = [_service(stack, cluster, name) for name in ("running", "suspended")]
    for service in services:
        cluster.create(service.source, REPLICAS, UNSAFE)
        service.start(_url(cluster, service))
    for service in services:
        _wait_until(_is_balanced, cluster, service)
    _process(cluster, services, KEPT)
    cluster.stop(1)
    _process(cluster, services, LOST)
    assert not any(map(_printed_offsets, services))

    with ExitStack() as suspension:
        for worker in suspended.workers:
            suspension.enter_context(worker.frozen())
        cluster.kill(0)
        cluster.start(1)
        _wait_until(_has_stopped, cluster, running)
        cluster.send([service.source for service in services], NEW)
    _wait_until(_has_stopped, cluster, suspended)
    return [_recover(stack, cluster, service) for service in services]


def _recover(stack, cluster, service):
    """Follow the printed steps, and count the effects."""
    offsets = _printed_offsets(service)
    for worker in service.workers:
        worker.end(signal.SIGTERM)
    with _group(cluster, service) as group:  # kafka-consumer-groups.sh also commits offsets without metadata
        group.commit(offsets=[TopicPartition(service.source, *entry) for entry in offsets.items()], asynchronous=False)
    service.workers.clear()
    service.package = _service(stack, cluster, service.name, epoch="2").package
    service.start(_url(cluster, service))
    _wait_until(_has_committed, cluster, service, len(KEPT + NEW))
    return count(cluster, service, MESSAGES)


def _service(stack, cluster, name, epoch="1"):
    broker = {"kind": "kafka", "client": "confluent-kafka", "epoch": epoch}
    return Service(stack, cluster, name, broker, key="kafka", dead_letters=True)


def _url(cluster, service):
    """Give each service its own group, in which a suspended worker stays."""
    return f"{cluster.url}?group.id={service.source}&session.timeout.ms={1000 * PATIENCE_SECONDS}"


def _group(cluster, service):
    return closing(Consumer(cluster.settings | {"group.id": service.source, "enable.auto.commit": False}))


def _process(cluster, services, messages):
    cluster.send([service.source for service in services], messages)
    for service in services:
        _wait_until(_has_committed, cluster, service, messages[-1].number + 1)


def _printed_offsets(service):
    logs = "".join(worker.log.read_text() for worker in service.workers)
    return {int(partition): int(offset) for partition, offset in RESET.findall(logs)}


def _is_balanced(cluster, service):
    group = cluster.admin.describe_consumer_groups([service.source])[service.source].result()
    return sum(bool(member.assignment.topic_partitions) for member in group.members) == len(service.workers)


def _has_committed(cluster, service, records):
    partitions = [TopicPartition(service.source, number) for number in range(len(REPLICAS))]
    with _group(cluster, service) as group:
        return sum(entry.offset for entry in group.committed(partitions, timeout=5)) == records


def _has_stopped(cluster, service):
    return len(_printed_offsets(service)) == len(REPLICAS) and _has_committed(cluster, service, len(KEPT))


def _wait_until(condition, cluster, service, *arguments):
    def holds():
        with suppress(KafkaException):  # the group has no coordinator yet
            return condition(cluster, service, *arguments)
        return False

    wait_until(holds, f"{condition.__name__} of the {service.name} service", PATIENCE_SECONDS)


CLUSTER = KafkaCluster
SCENARIOS = (unclean_election,)
