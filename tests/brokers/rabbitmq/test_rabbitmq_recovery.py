"""A RabbitMQ worker whose database crashes. The long form is `python -m tests.brokers.transport.stress`."""

from contextlib import closing

import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.stress import POISON, run_stress
from tests.brokers.transport.work import BATCHED, package
from tests.brokers.transport.workers import WorkerLauncher
from tests.support.databases import fragile_database
from tests.support.generated import Change


@pytest.fixture
def routed_queue(target):
    """A queue with a dead-letter route, which enables prefetching."""
    target.delete()
    route = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"{target.name}.dead"}
    target.connection.channel().queue_declare(target.name, durable=True, arguments={"x-queue-type": "quorum"} | route)
    return target


def test_database_crash_during_batches(routed_queue, tmp_path):
    generated = package(Change("_core/deliveries/settings", "size: int = 100", "size: int = 10"), spec=BATCHED)
    options = {"messages": 100, "workers": 1, "kills": 0, "cuts": 0, "pace": 0.02}
    with closing(WorkerLauncher(generated)) as launcher, fragile_database(generated) as (engine, restart):
        result = run_stress(launcher, engine, routed_queue, tmp_path, restart=restart, **options)
    assert result.effects == {1: 100}
    assert not result.left
    assert set(result.dead) == {str(message_id) for _, message_id in POISON}
