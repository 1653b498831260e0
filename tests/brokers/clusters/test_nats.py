"""Workers on a NATS cluster. The checks are one test, because xdist could give each test a cluster of its own."""

import asyncio
from contextlib import ExitStack

import pytest

pytest.importorskip("nats")

import nats

from tests.brokers.clusters.nats import BROKER, WAIT_FOR_ELECTION, NatsCluster, new_service, settled_results
from tests.brokers.clusters.traffic import PATIENCE_SECONDS
from tests.brokers.clusters.trial import Errors, Trial

# A message that is sent to the killed server is redelivered only after this time.
SHORT_LOCK = BROKER | {"lock_duration": "10s"}
WARNING = "with one replica"


async def add_stream_as_producer(url, name):
    async with await nats.connect(url, connect_timeout=PATIENCE_SECONDS) as client:
        return await client.jetstream(timeout=PATIENCE_SECONDS).add_stream(name=name, subjects=[name])


def start_on_replicated_stream(cluster, service):
    cluster.create(service.source)
    service.start(cluster.url(), "--declare", WAIT_FOR_ELECTION)
    assert WARNING not in service.workers[0].log.read_text()


def declare_and_add_replicas(cluster, service):
    service.start(cluster.url(), "--declare", WAIT_FOR_ELECTION)
    assert f"created stream {service.source} {WARNING}" in service.workers[0].log.read_text()
    # NATS rejects this call if the existing stream has any other configuration.
    assert asyncio.run(add_stream_as_producer(cluster.url([0]), service.source)).config.num_replicas == 1
    for stream in cluster.streams(service.source):
        config = cluster.call(f"STREAM.INFO.{stream}")["config"]
        cluster.call(f"STREAM.UPDATE.{stream}", **config | {"num_replicas": 3})


@pytest.mark.usefixtures("postgresql_url")
def test_workers_outlive_the_server_that_they_started_on():
    with ExitStack() as stack:
        cluster = NatsCluster(stack)
        replicated = new_service(stack, cluster, "replicated", SHORT_LOCK)
        declared = new_service(stack, cluster, "declared", SHORT_LOCK, dead_letters=True)
        start_on_replicated_stream(cluster, replicated)
        declare_and_add_replicas(cluster, declared)
        services = [replicated, declared]
        for service in services:
            cluster.lead_from(0, service.source)

        trial = Trial(stack, cluster, services)
        cluster.kill(0)
        trial.wait_for_every_worker()

        assert [result.errors for result in settled_results(cluster, trial)] == [Errors(), Errors()]
