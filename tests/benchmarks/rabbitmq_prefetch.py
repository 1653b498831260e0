"""What a RabbitMQ worker's prefetch count affects, with this and another checkout: throughput, cancels and sharing.

Run: python -m tests.benchmarks.rabbitmq_prefetch CHECKOUT
"""

import sys
from argparse import ArgumentParser
from contextlib import ExitStack, closing
from pathlib import Path
from tempfile import TemporaryDirectory
from time import monotonic, sleep
from uuid import uuid4

import psutil
import psycopg

from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.consumer_process import WARM_UP_MESSAGES, ConsumerProcess
from tests.benchmarks.figures import ROOT, Ratio, print_header, print_row
from tests.benchmarks.library import generate_from, url_text
from tests.benchmarks.sources import RabbitQueue
from tests.support.generated import environment
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

SPEC = """\
inbox: orders
dialects: [postgresql]
migrations: none
broker: {kind: rabbitmq, client: pika}
consumers: {credit: %s}
"""
SINGLE, BATCH = "{}", "{batch: each}"
ROUNDS = 9
BURSTS = 3
# A message's amount selects how long its handler takes.
UNEVEN = range(1_000_000, 1_001_000)
LIGHT = range(2_000_000, 2_000_004)
BURST = range(3_000_000, 3_000_030)
HANDLER = f"""\
import os
from random import Random
from time import sleep

from sqlalchemy import text

from .._core.brokers.rabbitmq.pika_client import Client


def logged_cancel(self, tag, cancel=Client.cancel):
    print("canceling", flush=True)
    cancel(self, tag)


Client.cancel = logged_cancel


def handle(session, message):
    amount = message["amount"]
    if amount in {UNEVEN}:
        sleep(0.5 if Random(amount).random() < 0.05 else 0.005)
    elif amount >= {LIGHT.start}:
        sleep(0.7)
    session.execute(text("INSERT INTO ledger VALUES (:amount, :worker)"), dict(amount=amount, worker=os.getpid()))
"""
LEDGER = "CREATE TABLE ledger (amount integer, worker integer, written_at timestamptz DEFAULT clock_timestamp())"


class Service:
    """A queue, a database and a worker that has processed some fast messages."""

    def __init__(self, stack, checkout, consumer=SINGLE):
        self._stack = stack
        self._folder = Path(stack.enter_context(TemporaryDirectory()), "project")
        generate_from(SPEC % consumer, self._folder, checkout)
        (self._folder / "orders_inbox/handlers/credit.py").write_text(HANDLER)
        self._url = stack.enter_context(postgresql_database())
        self.database = stack.enter_context(psycopg.connect(url_text(self._url), autocommit=True))
        self.database.execute(next(self._folder.rglob("schema.sql")).read_text() + LEDGER)
        self.queue = stack.enter_context(closing(RabbitQueue(f"benchmark_{uuid4().hex}")))
        self.worker = self.start_worker()
        self.process(range(WARM_UP_MESSAGES))

    def start_worker(self):
        log = self._folder / uuid4().hex
        health = log.with_suffix(".health")
        arguments = ["run", f"credit={self.queue.name}", "--no-delivery-log", f"--health-file={health}"]
        urls = {"DATABASE_URL": url_text(self._url.set(drivername=POSTGRESQL_DRIVER)), "BROKER_URL": self.queue.url}
        with log.open("w") as output:
            command = [sys.executable, "-m", "orders_inbox", *arguments]
            process = psutil.Popen(command, cwd=self._folder, env=environment() | urls, stdout=output, stderr=output)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        while not health.exists():
            assert process.poll() is None, log.read_text()
            sleep(0.1)
        return ConsumerProcess(process, self.queue, self.database, log)

    def process(self, amounts):
        self.database.execute("DELETE FROM ledger")
        self.queue.publish(amounts)
        self.worker.wait_for(len(amounts))


def throughput_ratio(checkouts, consumer, messages):
    with ExitStack() as stack:
        workers = [Service(stack, checkout, consumer).worker for checkout in checkouts]
        rounds = [[worker.consume(messages).messages_per_second for worker in workers] for _ in range(ROUNDS)]
    return Ratio.of(*zip(*rounds, strict=True))


def count_cancels(checkout):
    with ExitStack() as stack:
        service = Service(stack, checkout)
        before = service.worker.log().count("canceling")
        assert before, "raising the prefetch count must have been counted"
        service.process(UNEVEN)
        return service.worker.log().count("canceling") - before


def share_burst(checkout, earlier, pause):
    """Return how the warm worker and a new one split slow messages, after the `earlier` ones came one at a time."""
    with ExitStack() as stack:
        service = Service(stack, checkout)
        service.worker.consume(1000)
        service.start_worker()
        for amount in earlier:
            service.process([amount])
            sleep(pause)
        started = monotonic()
        service.process(BURST)
        shares = service.database.execute("SELECT count(*) FROM ledger GROUP BY worker ORDER BY 1 DESC")
        return f"{':'.join(str(share) for (share,) in shares)} in {monotonic() - started:.0f} s"


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=checkout_path)
    checkouts = (ROOT, parser.parse_args().checkout)
    print_header("With pika", "This checkout", "The other checkout")
    print_row("Throughput, single messages", throughput_ratio(checkouts, SINGLE, 1000), 1)
    print_row("Throughput, batches", throughput_ratio(checkouts, BATCH, 4000), 1)
    print_row("Cancels in 1,000 messages of 5 ms, of which 5% take 0.5 s", *map(count_cancels, checkouts))
    for title, earlier, pause in (
        ("30 messages of 0.7 s, directly after fast ones", (), 0),
        ("The same, after four slow ones with pauses", LIGHT, 1.5),
        ("The same, after four slow ones without pauses", LIGHT, 0),
    ):
        results = ([share_burst(checkout, earlier, pause) for _ in range(BURSTS)] for checkout in checkouts)
        print_row(title, *map(", ".join, results))


if __name__ == "__main__":
    main()
