"""Test the clients for which the guide has table rows, but no example file.

The workers take their settings from those rows, so a changed row changes the test.
"""

import os
import re
import signal
import subprocess
import sys
from collections import Counter
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from uuid import uuid4

import pytest

from tests.brokers.own_loop.harness import AFTER_THE_FAILURE, KILLED_BEFORE_COMMIT, ForkingService, event
from tests.brokers.transport.servers import server_url
from tests.support.pages import section
from tests.support.warm_start import warm

pika = pytest.importorskip("pika")
pytest.importorskip("redis")

from tests.brokers.own_loop.amqp_proxy import amqp_proxy  # noqa: E402
from tests.brokers.transport import rabbitmq, redis  # noqa: E402

if sys.platform != "linux":
    pytest.skip("finds the workers' child processes in /proc", allow_module_level=True)

SETTINGS = "Redeliver a failed message"
CHECKLIST = "Broker settings"
FAILING = 1

# Every worker starts with this. One write keeps the line whole among those of other threads.
PROCESS = """
import os

from payments import credit
from settings import GROUP, RETRY_SECONDS, SOURCE, TIMEOUT_SECONDS, URL

def process(event):
    credit(event)
    os.write(1, f"processed <{event['amount']}>\\n".encode())
"""
PRODUCER = """
import json
import sys

from tasks import send

for line in sys.stdin:
    send(json.loads(line))
    print("sent", flush=True)
"""


class Row:
    """A row of one of the guide's tables: what to do, the code in that cell, and what happens otherwise."""

    def __init__(self, heading, subject):
        table = section("consuming.md", heading)
        (line,) = (line for line in table.splitlines() if line.startswith(f"| {subject} |"))
        _, self.advice, self.otherwise = line.strip("| ").split(" | ")
        self.code = re.findall(r"`(.+?)`", self.advice)


def stop_tree(pid):
    """Stop a process and its descendants, so that none reacts to another's death. Return the ids of the latter.

    This spares multiprocessing's resource tracker. After the others have died, it deletes their semaphores in /dev/shm.
    """
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGSTOP)
    children = []
    for folder in Path("/proc").glob("[0-9]*/"):
        with suppress(OSError):  # The process has ended.
            is_child = f"\nPPid:\t{pid}\n".encode() in (folder / "status").read_bytes()
            if is_child and b"multiprocessing.resource_tracker" not in (folder / "cmdline").read_bytes():
                children.append(int(folder.name))
    return [found for child in children for found in (child, *stop_tree(child))]


class Workers(ForkingService):
    """The workers of `tasks.py`, which have child processes."""

    def start(self, instances=1, **options):
        super().start(instances, cwd=self._script.parent, **options)

    def kill(self, name):
        process = self._instances[name]
        if process.poll() is None:
            # A process group would miss RQ's jobs, which have groups of their own.
            for pid in stop_tree(process.pid):
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        super().kill(name)

    @contextmanager
    def producer(self):
        """Yield a function that calls `send` in `tasks.py`. A process keeps the clients' global state out of pytest."""

        def publish(body, copy=0):
            process.stdin.write(body + b"\n")
            assert process.stdout.readline() == b"sent\n", self.log()[-4000:]

        options = {"cwd": self._script.parent, "env": warm(self._variables), "bufsize": 0}
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with (
            self._log.open("ab") as log,
            subprocess.Popen([sys.executable, "-c", PRODUCER], stderr=log, **pipes, **options) as process,
        ):
            try:
                yield publish
            finally:
                process.kill()

    def fail(self, times):
        """Publish a message whose first attempts get a database error."""
        condition = f"CASE WHEN amount = {FAILING} THEN nextval('attempts') > {times} ELSE true END"
        self.database.execute(f"ALTER TABLE payment ADD CHECK ({condition})")
        self.broker.publish(event(FAILING))

    def attempts(self):
        """Return how often the message from `fail` was attempted."""
        return self.database.execute("SELECT last_value * is_called::int FROM attempts").fetchone()[0]

    def wait_until_processed(self, amount, times=1):
        self.wait(lambda: self.log().count(f"processed <{amount}>") >= times, f"message {amount}")

    def process_another(self):
        """Show that a worker is receiving, and has had its chance to process any earlier message."""
        self.broker.publish(event(AFTER_THE_FAILURE))
        self.wait_until_processed(AFTER_THE_FAILURE)

    def kill_before_commit(self):
        with self.holding(KILLED_BEFORE_COMMIT) as instance:
            self.kill(instance)

    def survive_failures(self, times):
        """Check that a failing message comes back without the help of a restart or another message."""
        self.fail(times)
        self.wait_until_processed(FAILING)
        assert self.attempts() == times + 1

    def expect_recovery(self, *others):
        """Check that the killed message comes back, and that neither it nor the failed one takes effect twice."""
        self.wait_until_processed(KILLED_BEFORE_COMMIT)
        for amount in (FAILING, KILLED_BEFORE_COMMIT):
            self.broker.publish(event(amount))
            self.wait_until_processed(amount, times=2)
        assert self.payments() == Counter([FAILING, KILLED_BEFORE_COMMIT, *others])


@contextmanager
def task_workers(own_loop, broker, tasks):
    """Yield the workers of a module's text, and stop them before the broker is cleaned up."""
    workers = own_loop("tasks", broker, files={"tasks.py": PROCESS + tasks}, service_class=Workers)
    with closing(workers), workers.producer() as broker.publish:
        yield workers


class RedisKeys:
    """The keys that start with a unique name."""

    def __init__(self, client, name, url):
        self.client = client
        self.name = name
        self.settings = {"BROKER_URL": url, "SOURCE": name, "RQ_KEY_PREFIX": name}

    def existing(self):
        return list(self.client.scan_iter(f"{self.name}*", count=1000))


@contextmanager
def redis_keys():
    with redis.place() as place:
        place.client.delete(place.name)
        created = RedisKeys(place.client, place.name, place.url)
        try:
            yield created
        finally:
            for key in created.existing():
                place.client.delete(key)


class RabbitQueues:
    """The queues that a client declares: one for tasks, `.DQ` for delays and `.XQ` for dead letters."""

    def __init__(self, connection, url, removals):
        self.name = f"own_loop_{uuid4().hex}"
        self.settings = {"BROKER_URL": url, "SOURCE": self.name}
        self.connection = connection
        self.removals = removals
        self.count = rabbitmq.Queue(connection, self.name).count

    def is_empty(self):
        return not any(map(self.count, ("", ".DQ", ".XQ")))

    def close(self):
        channel = self.connection.channel()
        for suffix in ("", ".DQ", ".XQ"):
            channel.queue_delete(self.name + suffix)
        channel.exchange_delete(self.name)


@contextmanager
def rabbit_queues():
    url = server_url("rabbitmq4")
    with (
        closing(pika.Connection(pika.URLParameters(url))) as connection,
        amqp_proxy(url) as (proxy_url, removals),
        closing(RabbitQueues(connection, proxy_url, removals)) as queues,
    ):
        yield queues
