"""Sync and async workers outlive the RabbitMQ node that they started on, which also has their classic queues.

This is one test with several steps, because xdist could give each further test a process and a cluster of its own.
"""

import signal
from contextlib import ExitStack

import pytest

pytest.importorskip("aio_pika")
pytest.importorskip("pika")

from tests.brokers.clusters.rabbitmq import RabbitCluster, start_services
from tests.brokers.clusters.traffic import PATIENCE_SECONDS, Message
from tests.brokers.clusters.trial import Errors, Trial, count
from tests.brokers.transport.workers import wait_until

ABOVE_THE_FAILURE_LIMIT = 14


@pytest.mark.usefixtures("postgresql_url")  # skips the test without a server
def test_workers_outlive_their_node():
    with ExitStack() as stack:
        cluster = RabbitCluster(stack)
        services = start_services(stack, cluster, batch_api="sync")
        trial = Trial(stack, cluster, services)
        cluster.kill(0)
        trial.wait_for_every_worker()
        assert {result.service: result.errors for result in trial.finish()} == {"sync": Errors(), "async": Errors()}

        replace_workers_with_one(cluster, services)
        # A third delivery is the first that needs the crash counters.
        while_down = Message(10_000, fails=True)
        redeliver(cluster, services, while_down, 2)
        for service in services:
            assert "cannot count crashes" in service.workers[0].log.read_text()

        # The same connections must use the counters again, or the delivery count would dead-letter this message.
        cluster.heal()
        after_return = Message(10_001)
        redeliver(cluster, services, after_return, ABOVE_THE_FAILURE_LIMIT)
        for service in services:
            assert count(cluster, service, [*trial.traffic.messages, while_down, after_return]).errors == Errors()


def replace_workers_with_one(cluster, services):
    for service in services:
        while service.workers:
            assert service.workers[-1].end(signal.SIGTERM) == 0
            service.workers.pop().log.unlink()
    for worker in [service.launch(cluster.url, "--startup-wait=60") for service in services]:
        worker.wait_until_started()
        assert ".owner did not respond" in worker.log.read_text()


def redeliver(cluster, services, message, deliveries):
    """Send a message with earlier deliveries, and wait for its outcome."""

    def is_settled(service):
        return (service.has_processed([message]) and not service.backlog()) or message.body in service.dead_letters()

    for service in services:
        cluster.send_redelivered(service.source, message, deliveries)
    wait_until(lambda: all(map(is_settled, services)), "the redelivered message", PATIENCE_SECONDS)
