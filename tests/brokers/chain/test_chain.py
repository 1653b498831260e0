"""Every committed message takes effect once, and first copies arrive in order for each key."""

import os
import signal
from collections import defaultdict
from contextlib import ExitStack
from itertools import cycle, islice

import pytest
from sqlalchemy import create_engine

pytest.importorskip("aio_pika")
pytest.importorskip("confluent_kafka")
pytest.importorskip("pika")

from tests.brokers.chain.brokers import Kafka, RabbitMQ
from tests.brokers.chain.chain import Chain
from tests.brokers.chain.faults import FAULTS
from tests.brokers.transport.workers import wait_until
from tests.support.servers import POSTGRESQL_DRIVER

# In a round, every fault strikes one relay. Two rounds cover a sync and an async relay.
ROUNDS = int(os.environ.get("INBOXGEN_TEST_CHAIN_ROUNDS", "2"))


@pytest.fixture(params=[RabbitMQ, Kafka], ids=lambda broker: broker.kind)
def chain(request, postgresql_url, tmp_path):
    with ExitStack() as stack:
        stack.callback(print_logs, tmp_path)
        engine = create_engine(postgresql_url.set(drivername=POSTGRESQL_DRIVER))
        stack.callback(engine.dispose)
        yield Chain(stack, request.param(stack), engine, tmp_path)


def print_logs(folder):
    for log in sorted(folder.glob("*.log")):
        print(f"The end of {log.name}:", *log.read_text().splitlines()[-10:], sep="\n  ")


def versions_by_account(credits):
    versions = defaultdict(list)
    for credit in credits:
        versions[credit.account].append(credit.version)
    return dict(versions)


def test_every_committed_message_takes_effect_once_and_in_order(chain):
    for relay in islice(cycle(chain.relays), ROUNDS):
        for fault in FAULTS:
            fault(chain, relay)
            chain.drain()

    # The last credits follow the faults' duplicates, so the second inbox has then seen those too.
    wait_until(lambda: len(set(chain.effects())) >= chain.expected.total(), "the second inbox")
    for process in chain.relays + chain.workers:
        assert process.end(signal.SIGTERM) == 0

    expected = {account: list(range(1, count + 1)) for account, count in chain.expected.items()}
    assert versions_by_account(chain.first_copies()) == expected
    assert versions_by_account(chain.effects()) == expected
    assert chain.backlog() == 0
    assert chain.dead_letters() == 0
    print(f"{ROUNDS * len(FAULTS)} faults, {chain.expected.total()} messages, {len(chain.copies())} copies")
