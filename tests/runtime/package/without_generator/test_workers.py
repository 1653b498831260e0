"""During a switch, a worker with `runtime: library` shares its database with one that has a copy."""

from contextlib import ExitStack, contextmanager

import pytest
import sqlalchemy as sa

from tests.brokers.transport import work
from tests.brokers.transport.servers import server_url
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until
from tests.support import shop
from tests.support.generated import packages_folder
from tests.support.library import LIBRARY
from tests.support.servers import POSTGRESQL_DRIVER

pytestmark = pytest.mark.usefixtures("full_shutdown")

rabbitmq = pytest.importorskip("tests.brokers.transport.rabbitmq")

SPEC = work.SPEC + "dead_letters: true\n"
SPECS = {"sync": SPEC, "async": SPEC.replace("pika", "faststream") + "api: async\n"}


@contextmanager
def worker(deployment, package, engine):
    """Run a worker, and yield its queue. The worker must leave no message unacknowledged."""
    database_url = engine.url.render_as_string(hide_password=False)
    with rabbitmq.queue(server_url("rabbitmq")) as queue:
        options = ["--url", database_url, "--broker", queue.url, "--concurrency", "1"]
        command = ["-m", package.__name__, "run", f"credit={queue.name}", *options]
        with deployment.start(*command, import_path=packages_folder()) as process:
            try:
                yield queue
                process.terminate()
                assert process.wait(TIMEOUT_SECONDS) == 0
            finally:
                process.kill()
        assert queue.is_empty()


def values_of(engine, column):
    with engine.connect() as connection:
        return sorted(connection.scalars(sa.select(column).where(column.is_not(None))))


@pytest.mark.parametrize("api", SPECS)
def test_messages_that_both_workers_receive_are_applied_once(deployment, postgresql_url, api):
    copy = work.package(spec=SPECS[api])
    library = work.package(spec=SPECS[api] + LIBRARY)
    engine = sa.create_engine(postgresql_url.set(drivername=POSTGRESQL_DRIVER), poolclass=sa.NullPool)
    with engine.begin() as connection:
        shop.create_tables(connection, copy)
    effect = shop.credits.c.message
    error_class = copy.models.DeadLetter.error_class
    shared_ids = [f"m{number}" for number in range(10)]

    with ExitStack() as stack:
        queues = [stack.enter_context(worker(deployment, package, engine)) for package in (copy, library)]
        own_ids = [queue.name for queue in queues]
        for queue in queues:
            queue.send({"id": queue.name})
        wait_until(lambda: len(values_of(engine, effect)) == 2, "an effect of each worker")

        for queue in queues:
            for message_id in own_ids + shared_ids:
                queue.send({"id": message_id, "seconds": 0.02})
            queue.send(b"{", f"last of {queue.name}")
        wait_until(lambda: len(values_of(engine, error_class)) == 2, "the dead letter of each queue's last message")

    assert values_of(engine, effect) == sorted(own_ids + shared_ids)
    assert values_of(engine, error_class) == [
        f"{copy.__name__}.decoding.Undecodable",
        "inboxgen_runtime.decoding.Undecodable",
    ]
