"""Runs a generated worker or a plain consumer with its own database and queue, and measures it."""

import subprocess
import sys
from collections import Counter
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from time import monotonic, sleep
from typing import NamedTuple
from uuid import uuid4

import psutil
import psycopg

from tests.benchmarks.ledger import handle, handle_async, install_handler
from tests.support.generated import environment, generated
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine, postgresql_database

PLAIN = "Plain consumer"
SINGLE = "Worker"
BATCH = "Worker, `batch: each`"
_CONSUMERS = {SINGLE: "[credit]", BATCH: "{credit: {batch: each}}"}
WARM_UP_MESSAGES = 200
# These start each turn and are not timed: a consumer receives them while it is held back, and then adapts its prefetch.
_LEAD_IN_MESSAGES = 100
_TIMEOUT_SECONDS = 120


class Measurement(NamedTuple):
    messages_per_second: float
    cpu_seconds_per_message: float


class ConsumerProcess:
    def __init__(self, process, source, connection, log):
        self._process = process
        self._source = source
        self._connection = connection
        self._log = log
        self._amounts = range(WARM_UP_MESSAGES)  # of the latest messages; no two messages have the same

    def consume(self, count):
        """Publish `count` messages after a lead-in, and measure how the consumer works through them."""
        # The lock of TRUNCATE holds the handler back until all messages are published.
        with self._connection.transaction():
            self.check_effects()
            self._connection.execute("TRUNCATE ledger")
            self._amounts = range(self._amounts.stop, self._amounts.stop + _LEAD_IN_MESSAGES + count)
            self._source.publish(self._amounts)
            cpu_before = self._cpu_seconds()
        self.wait_for(len(self._amounts))
        cpu_seconds = self._cpu_seconds() - cpu_before
        self.check_effects()
        times = [written_at for _, written_at in self.ledger()]
        elapsed = times[-1] - times[_LEAD_IN_MESSAGES - 1]
        return Measurement(count / elapsed.total_seconds(), cpu_seconds / len(self._amounts))

    def check_effects(self):
        """Raise an error unless the ledger has exactly one effect for each of the latest messages."""
        written = Counter(amount for amount, _ in self.ledger())
        published = Counter(self._amounts)
        if written != published:
            raise RuntimeError(f"lost effects: {list(published - written)}, repeated: {list(written - published)}")

    def wait_for(self, count):
        """Wait until the ledger has exactly `count` rows."""
        deadline = monotonic() + _TIMEOUT_SECONDS
        while (rows := self._scalar("SELECT count(*) FROM ledger")) != count:
            if rows > count or self._process.poll() is not None or monotonic() > deadline:
                raise RuntimeError(f"{rows} rows for {count} messages:\n{self._log.read_text()[-2000:]}")
            sleep(0.1)

    def ledger(self):
        """Return the amount and time of each effect."""
        return self._connection.execute("SELECT amount, written_at FROM ledger ORDER BY written_at").fetchall()

    def log(self):
        return self._log.read_text()

    def resident_mebibytes(self):
        return self._process.memory_info().rss / 2**20

    def _cpu_seconds(self):
        times = self._process.cpu_times()
        return times.user + times.system

    def _scalar(self, query):
        return self._connection.execute(query).fetchone()[0]


@contextmanager
def running(source_class, variant, **route):
    """Yield a ConsumerProcess that has already processed some messages. `route` is its database's host and port."""
    with ExitStack() as stack:
        url = stack.enter_context(postgresql_database())
        connection = stack.enter_context(psycopg.connect(url.render_as_string(hide_password=False), autocommit=True))
        connection.execute("CREATE TABLE ledger (amount integer, written_at timestamptz DEFAULT clock_timestamp())")
        url = url.set(drivername=POSTGRESQL_DRIVER)
        source = stack.enter_context(closing(source_class(f"benchmark_{uuid4().hex}")))
        source.publish(range(WARM_UP_MESSAGES))

        if variant == PLAIN:
            command = ["tests.benchmarks.plain_consumers", source.kind, source.name]
        else:
            package = _package(source, variant)
            package.models.Base.metadata.create_all(autocommit_engine(url))
            command = [package.__name__, "run", f"credit={source.name}", "--no-delivery-log"]  # like the baseline
        url = url.set(drivername=f"postgresql+{source.driver}", **route)
        variables = environment() | {
            "DATABASE_URL": url.render_as_string(hide_password=False),
            "BROKER_URL": source.url,
        }
        log = Path(stack.enter_context(TemporaryDirectory())) / "log"
        with log.open("w") as output:
            process = psutil.Popen(
                [sys.executable, "-m", *command], env=variables, stdout=output, stderr=subprocess.STDOUT
            )
        stack.callback(_stop, process)

        consumer = ConsumerProcess(process, source, connection, log)
        consumer.wait_for(WARM_UP_MESSAGES)
        yield consumer


def _package(source, variant):
    """Generate a package whose handler is the plain consumer's."""
    spec = f"""
inbox: orders
dialects: [postgresql]
api: {source.api}
consumers: {_CONSUMERS[variant]}
broker: {{kind: {source.kind}, client: {source.client}}}
"""
    package = generated(spec)
    install_handler(Path(package.__file__).parent, "credit", handle_async if source.api == "async" else handle)
    return package


def _stop(process):
    if process.poll() is None:
        process.kill()
        process.wait()
