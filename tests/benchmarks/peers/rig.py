"""Gives each tool a database of its own, and starts its processes."""

import json
import os
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from select import select
from tempfile import TemporaryDirectory
from time import monotonic, sleep
from typing import NamedTuple

import psycopg
from redis import Redis
from sqlalchemy import make_url

from tests.benchmarks.calls import PACKAGE
from tests.benchmarks.figures import ROOT
from tests.benchmarks.ledger import install_handler
from tests.benchmarks.library import Caller, generate_from, url_text
from tests.benchmarks.peers.handler import handle
from tests.benchmarks.peers.process import TIMEOUT_SECONDS, Setup
from tests.support.servers import postgresql_database

_GIVEN_REDIS_URL = make_url(os.environ.get("INBOXGEN_TEST_REDIS_URL", "redis://127.0.0.1"))
REDIS_URL = _GIVEN_REDIS_URL.set(port=_GIVEN_REDIS_URL.port or 6379)  # the proxies need the port
SPEC = "inbox: orders\ndialects: [postgresql]\nmigrations: none\nconsumers: [credit]\nruntime: {}\n"


class Tool(NamedTuple):
    title: str
    tool_class: str  # as module:class, in the folder tools/
    runtime: str | None = None  # in the spec, if inboxgen generates the tool
    unfinished_jobs: str | None = None  # a query that counts them, if the tool is a queue
    uses_asyncpg: bool = False


class Consumer(Caller):
    """A process that runs process.py."""

    def receive(self):
        if not select([self._process.stdout], [], [], TIMEOUT_SECONDS)[0]:
            raise TimeoutError(f"the process did not answer in {TIMEOUT_SECONDS} seconds")
        answer = self._process.stdout.readline()
        if not answer:
            raise RuntimeError("the process failed; see its error above")
        return json.loads(answer)

    def start_delivery(self, message_id, fault=""):
        self.send(f"deliver {message_id} {fault}")

    def wait_for_kill(self):
        if (status := self._process.wait(TIMEOUT_SECONDS)) != -signal.SIGKILL:
            raise RuntimeError(f"the process exited with {status} instead of being killed")


def _environment():
    """Return an environment that gives no tool a cloud account or a telemetry endpoint."""
    prefixes = ("AWS", "DBOS", "OTEL", "PGQUEUER", "POWERTOOLS")
    return {name: value for name, value in os.environ.items() if not name.startswith(prefixes)} | {
        "AWS_ACCESS_KEY_ID": "dummy",
        "AWS_SECRET_ACCESS_KEY": "dummy",
        "AWS_ENDPOINT_URL": "http://127.0.0.1:9",
        "AWS_EC2_METADATA_DISABLED": "true",
    }


@contextmanager
def started(setup):
    """Yield a Consumer that is ready for deliveries."""
    command = [sys.executable, "-m", "tests.benchmarks.peers.process"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=ROOT, env=_environment(), text=True, **pipes) as process:
        try:
            consumer = Consumer(process)
            consumer.send(json.dumps(setup))
            consumer.send("ping")
            consumer.receive()
            yield consumer
        finally:
            process.kill()


class Rig:
    """A tool and its stored data."""

    def __init__(self, tool, url, folder, connection, redis):
        self.tool = tool
        self.url = url
        self.setup = Setup(tool.tool_class, url_text(url), url_text(REDIS_URL), folder)
        self.connection = connection
        self.redis = redis

    def start(self, **changes):
        return started(self.setup._replace(**changes))

    def scalar(self, query):
        return self.connection.execute(query).fetchone()[0]

    def count_effects(self):
        return self.scalar("SELECT count(*) FROM ledger")

    def redis_keys(self):
        return set(self.redis.scan_iter(f"{self.url.database}*", count=1000))

    def wait_until(self, condition):
        """Wait until an SQL condition is true."""
        deadline = monotonic() + TIMEOUT_SECONDS
        while not self.scalar(f"SELECT {condition}"):
            if monotonic() > deadline:
                raise TimeoutError(f"{self.tool.title}: still false after {TIMEOUT_SECONDS} seconds: {condition}")
            sleep(0.05)

    def wait_for_jobs(self):
        if self.tool.unfinished_jobs:
            self.wait_until(f"({self.tool.unfinished_jobs}) = 0")


@contextmanager
def installed(tool):
    """Yield a Rig with the ledger and the tool's tables, and delete its data afterwards."""
    with (
        TemporaryDirectory() as root,
        postgresql_database() as url,
        psycopg.connect(url_text(url), autocommit=True) as connection,
        Redis.from_url(url_text(REDIS_URL)) as redis,
    ):
        folder = _generate(Path(root, "project"), tool.runtime) if tool.runtime else None
        rig = Rig(tool, url, folder, connection, redis)
        with rig.start(creates_tables=True):
            connection.execute("CREATE TABLE ledger (amount integer)")
        try:
            yield rig
        finally:
            if keys := rig.redis_keys():
                redis.delete(*keys)


def _generate(folder, runtime):
    generate_from(SPEC.format(runtime), folder)
    install_handler(folder / PACKAGE, "credit", handle)
    return str(folder)
