"""The faults of a NATS cluster. Node 0 leads every stream and durable, and the workers try it first."""

import signal
import time

from tests.brokers.clusters.nats import WAIT_FOR_ELECTION, NatsCluster, new_service, settled_results
from tests.brokers.clusters.nodes import NODES
from tests.brokers.clusters.trial import Trial

OUTAGE_SECONDS = 30
STEPDOWNS = 12
LAME_DUCK = signal.SIGUSR2


def start(stack, cluster, listed=NODES):
    """Start a service with its dead letters in a table, and one with them in a stream."""
    services = [new_service(stack, cluster, "table", dead_letters=True), new_service(stack, cluster, "stream")]
    for service in services:
        cluster.create(service.source)
        service.start(cluster.url(listed), WAIT_FOR_ELECTION)
        cluster.lead_from(0, service.source)
    return Trial(stack, cluster, services)


def finish(cluster, trial):
    trial.wait_for_every_worker()
    return settled_results(cluster, trial)


def leader_killed(stack, cluster):
    trial = start(stack, cluster)
    cluster.kill(0)
    return finish(cluster, trial)


def leader_killed_elsewhere(stack, cluster):
    trial = start(stack, cluster, listed=(1, 2, 0))
    cluster.kill(0)
    return finish(cluster, trial)


def only_listed_server_killed(stack, cluster):
    trial = start(stack, cluster, listed=(0,))
    cluster.kill(0)
    time.sleep(OUTAGE_SECONDS)
    cluster.start(0)
    return finish(cluster, trial)


def leader_frozen(stack, cluster):
    """Once the work has resumed, a third worker must start without --startup-wait."""
    trial = start(stack, cluster)
    cluster.freeze(0)
    trial.wait_for_every_worker()
    for service in trial.services:
        service.start(cluster.url(), count=1)
    cluster.thaw(0)
    return finish(cluster, trial)


def stepdowns(stack, cluster):
    trial = start(stack, cluster)
    for _ in range(STEPDOWNS):
        for service in trial.services:
            cluster.step_down(service.source)
        time.sleep(1.5)
        trial.traffic.burst(20)
    return finish(cluster, trial)


def rolling_restart(stack, cluster):
    trial = start(stack, cluster)
    for node in NODES:
        cluster.stop(node, LAME_DUCK)
        cluster.start(node)
        time.sleep(5)
        trial.traffic.burst()
    return finish(cluster, trial)


def majority_lost(stack, cluster):
    trial = start(stack, cluster)
    cluster.kill(1)
    cluster.kill(2)
    time.sleep(OUTAGE_SECONDS)
    cluster.start(1, 2)
    return finish(cluster, trial)


CLUSTER = NatsCluster
SCENARIOS = (
    leader_killed,
    leader_killed_elsewhere,
    only_listed_server_killed,
    leader_frozen,
    stepdowns,
    rolling_restart,
    majority_lost,
)
