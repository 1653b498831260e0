"""The memory and throughput of `run --relay`, relative to `run` and `relay` in two processes.

Run: python -m tests.benchmarks.run_with_relay
"""

import random
import subprocess
import sys
from argparse import ArgumentParser
from contextlib import ExitStack, closing
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from time import monotonic, sleep
from uuid import uuid4

import psutil
import psycopg

from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.sources import KafkaTopic, RabbitQueue
from tests.support.generated import environment, generated
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine, postgresql_database

MESSAGES = 400
WARM_UP_MESSAGES = 100
WORKERS = (
    (RabbitQueue, "sync", "pika"),
    (RabbitQueue, "async", "faststream"),
    (KafkaTopic, "sync", "confluent-kafka"),
    (KafkaTopic, "async", "confluent-kafka"),
)
_TIMEOUT_SECONDS = 60
_SPEC = """
inbox: orders
dialects: [postgresql]
api: {api}
broker: {{kind: {kind}, client: {client}}}
messages:
  Credited: {{amount: bigint}}
consumers: [credit]
outbox:
  publishes:
    Credited: {{to: {to}, key: amount}}
"""
_HANDLER = """
from tests.benchmarks.ledger import WRITE

from ..messages import Credited
from ..outbox import publish

async def handle(session, message):
    amount = int(message["amount"])
    await session.execute(WRITE, {"amount": amount})
    await publish(session, Credited(amount=amount))
"""
_IS_DONE = "SELECT count(*) >= %s AND NOT EXISTS (SELECT FROM orders_outbox) FROM ledger"


class Deployment:
    """A service with its own database, source and destination, in one process or in two."""

    def __init__(self, stack, source_class, api, client, *, is_combined):
        self._source = stack.enter_context(closing(source_class(f"benchmark_{uuid4().hex}")))
        self._destination = stack.enter_context(closing(source_class(f"benchmark_{uuid4().hex}")))
        self._log = Path(stack.enter_context(TemporaryDirectory())) / "log"
        self._total = 0
        package = _package(api, client, self._destination)

        url = stack.enter_context(postgresql_database())
        connection = psycopg.connect(url.render_as_string(hide_password=False), autocommit=True)
        self._connection = stack.enter_context(connection)
        connection.execute("CREATE TABLE ledger (amount integer)")
        self._url = url.set(drivername=POSTGRESQL_DRIVER)
        package.models.Base.metadata.create_all(autocommit_engine(self._url))

        run = ["run", f"credit={self._source.name}", "--no-delivery-log"]
        commands = [[*run, "--relay"]] if is_combined else [run, ["relay"]]
        self._processes = [self._start(stack, package, command) for command in commands]
        self.messages_per_second(WARM_UP_MESSAGES)

    def messages_per_second(self, count):
        """Time a backlog until the broker has confirmed the last outgoing message."""
        # The lock of TRUNCATE holds the handler back until all messages are published.
        with self._connection.transaction():
            self._connection.execute("TRUNCATE ledger")
            self._source.publish(range(count))
        started = monotonic()
        self._wait_until(lambda: self._connection.execute(_IS_DONE, [count]).fetchone()[0], "an empty outbox")
        seconds = monotonic() - started

        self._total += count
        self._wait_until(lambda: self._destination.count() == self._total, "one copy of each outgoing message")
        if sorted(amount for (amount,) in self._connection.execute("SELECT amount FROM ledger")) != list(range(count)):
            raise RuntimeError("an effect was lost or repeated")
        return count / seconds

    def mebibytes(self, kind):
        """Return the sum of the processes' resident ("rss") or private ("uss") memory."""
        return sum(getattr(process.memory_full_info(), kind) for process in self._processes) / 2**20

    def _start(self, stack, package, arguments):
        variables = {"DATABASE_URL": self._url.render_as_string(hide_password=False), "BROKER_URL": self._source.url}
        command = [sys.executable, "-m", package.__name__, *arguments]
        with self._log.open("a") as output:
            process = subprocess.Popen(command, env=environment() | variables, stdout=output, stderr=output)
        stack.enter_context(process)
        stack.callback(process.kill)
        return psutil.Process(process.pid)

    def _wait_until(self, condition, what):
        deadline = monotonic() + _TIMEOUT_SECONDS
        while not condition():
            if monotonic() > deadline:
                raise RuntimeError(f"timed out waiting for {what}:\n{self._log.read_text()[-2000:]}")
            sleep(0.02)


def _package(api, client, destination):
    package = generated(_SPEC.format(api=api, kind=destination.kind, client=client, to=destination.name))
    handler = _HANDLER if api == "async" else _HANDLER.replace("async ", "").replace("await ", "")
    (Path(package.__file__).parent / "handlers" / "credit.py").write_text(handler)
    return package


def compare(source_class, api, client, rounds):
    with ExitStack() as stack:
        separate = Deployment(stack, source_class, api, client, is_combined=False)
        combined = Deployment(stack, source_class, api, client, is_combined=True)
        rates = {separate: [], combined: []}
        for _ in range(rounds):
            for deployment in random.sample(list(rates), len(rates)):
                rates[deployment].append(deployment.messages_per_second(MESSAGES))
        print_row(
            f"{source_class.title}, {api}",
            f"{separate.mebibytes('rss'):.0f} MiB, {median(rates[separate]):,.0f} messages/s",
            *(f"{combined.mebibytes(kind) / separate.mebibytes(kind):.2f}" for kind in ("rss", "uss")),
            Ratio.of(rates[combined], rates[separate]),
        )


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()

    print_header("Worker", "Two processes", "Resident memory", "Private memory", "Throughput")
    for source_class, api, client in WORKERS:
        compare(source_class, api, client, options.rounds)


if __name__ == "__main__":
    main()
