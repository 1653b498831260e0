"""RabbitMQ's scenarios. The workers list all nodes, and start on node 0, which has their classic queues."""

import time

from tests.brokers.clusters.nodes import NODES
from tests.brokers.clusters.rabbitmq import RabbitCluster, start_services
from tests.brokers.clusters.trial import Trial

MINORITY_SECONDS = 30


def kill_connected_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=0)
    cluster.kill(0)
    return _finish(trial)


def kill_connected(stack, cluster):
    trial = _begin(stack, cluster, leader=1)
    cluster.kill(0)
    return _finish(trial)


def kill_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=1)
    cluster.kill(1)
    return _finish(trial)


def freeze_connected_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=0)
    cluster.freeze(0)
    return _finish(trial)


def freeze_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=1)
    cluster.freeze(1)
    return _finish(trial)


def cut_off_connected_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=0)
    cluster.cut_off(0)
    return _finish(trial)


def cut_off_connected(stack, cluster):
    trial = _begin(stack, cluster, leader=1)
    cluster.cut_off(0)
    return _finish(trial)


def silently_cut_off_connected_leader(stack, cluster):
    trial = _begin(stack, cluster, leader=0)
    cluster.cut_off(0, silently=True)
    return _finish(trial)


def rolling_restart(stack, cluster):
    trial = _begin(stack, cluster, leader=0)
    for node in NODES:
        cluster.up = cluster.up - {node}
        cluster.nodes[node].shell("rabbitmq-upgrade --quiet drain")
        cluster.stop(node)
        cluster.heal()
        trial.traffic.burst()
    return _finish(trial)


def lose_majority(stack, cluster):
    trial = _begin(stack, cluster, leader=1)
    cluster.kill(1)
    cluster.kill(2)
    time.sleep(MINORITY_SECONDS)
    cluster.heal()
    return _finish(trial)


def _begin(stack, cluster, leader):
    cluster.delete_queues()
    services = start_services(stack, cluster, tables=(False, True))
    cluster.move_leaders(leader)
    trial = Trial(stack, cluster, services)
    assert {cluster.home_of(service.source) for service in services} == {leader}
    return trial


def _finish(trial):
    trial.wait_for_every_worker()
    return trial.finish()


CLUSTER = RabbitCluster
SCENARIOS = (
    kill_connected_leader,
    kill_connected,
    kill_leader,
    freeze_connected_leader,
    freeze_leader,
    cut_off_connected_leader,
    cut_off_connected,
    silently_cut_off_connected_leader,
    rolling_restart,
    lose_majority,
)
