"""One tool's database and web process, and the measurements on them."""

import hmac
import json
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from itertools import count
from time import monotonic, perf_counter, sleep

from sqlalchemy import create_engine, text

from tests.benchmarks.webhook_worker.tools import MODEL_ID
from tests.support.generated import environment
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

SECRET = "a-secret-for-the-benchmark"
SENDERS = 8
COMMITS = [{"id": f"{n:040x}", "message": f"Change number {n}", "modified": ["README.md"]} for n in range(20)]


class Rig:
    def __init__(self, tool, engine, port, variables):
        self._tool = tool
        self._engine = engine
        self._port = port
        self._variables = variables
        self._next_copy = 0
        self._sent = count()

    def prepare(self):
        """Move one real request's row to the table `model`."""
        self._send([MODEL_ID])
        self._execute(f"CREATE TABLE model AS SELECT * FROM {self._tool.table}")
        self._execute(f"DELETE FROM {self._tool.table}")

    def fill(self, rows):
        with self._engine.begin() as connection:
            self._tool.fill(connection, self._next_copy, self._next_copy + rows - 1)
            connection.exec_driver_sql(f"ANALYZE {self._tool.table}")
        self._next_copy += rows

    def response_times(self, requests):
        """Send one request at a time."""
        return self._send(self._new_ids(requests))

    @contextmanager
    def working(self, concurrency):
        with _process(self._tool.worker(concurrency), self._variables):
            yield

    def wait_for_effects(self, total):
        deadline = monotonic() + 600
        while self.effects() < total:
            assert monotonic() < deadline, "the worker has stopped"
            sleep(0.1)

    def effects(self):
        applied, distinct = self._execute("SELECT count(*), count(DISTINCT ref) FROM effects")
        assert applied == distinct, "an effect was repeated"
        return applied

    def drain_rate(self, first, events):
        """Return the events per second between the effect number `first` and `events` later."""
        self.wait_for_effects(first + events)
        (seconds,) = self._execute(
            "SELECT extract(epoch FROM max(at) - min(at)) "
            f"FROM (SELECT at FROM effects ORDER BY at OFFSET {first} LIMIT {events}) AS measured"
        )
        return (events - 1) / float(seconds)

    def whole_rate(self, events):
        """Return the events per second from the first request to the last effect."""
        before, (started,) = self.effects(), self._execute("SELECT clock_timestamp()")
        shares = [self._new_ids(events // SENDERS) for _ in range(SENDERS)]
        with ThreadPoolExecutor(SENDERS) as senders:
            sent = sum(map(len, senders.map(self._send, shares)))
        self.wait_for_effects(before + sent)
        (ended,) = self._execute("SELECT max(at) FROM effects")
        return sent / (ended - started).total_seconds()

    def _new_ids(self, number):
        return [f"sent-{next(self._sent)}" for _ in range(number)]

    def _send(self, ids):
        times = []
        with closing(HTTPConnection("127.0.0.1", self._port, timeout=120)) as connection:
            for id in ids:
                body = json.dumps({"ref": id, "commits": COMMITS}).encode()
                headers = {
                    "content-type": "application/json",
                    "x-github-event": "push",
                    "x-github-delivery": id,
                    "x-hub-signature-256": "sha256=" + hmac.new(SECRET.encode(), body, "sha256").hexdigest(),
                }
                started = perf_counter()
                connection.request("POST", "/credit", body, headers)
                response = connection.getresponse()
                response.read()
                times.append(perf_counter() - started)
                assert response.status == 204, response.status
        return times

    def _execute(self, sql):
        with self._engine.begin() as connection:
            result = connection.execute(text(sql))
            return result.one() if result.returns_rows else None


@contextmanager
def rig_for(tool):
    with postgresql_database() as url, socket.create_server(("127.0.0.1", 0)) as listener:
        engine = create_engine(url.set(drivername=POSTGRESQL_DRIVER))
        variables = environment() | {
            "DATABASE_URL": engine.url.render_as_string(hide_password=False),
            "GITHUB_WEBHOOK_SECRET": SECRET,
        }
        tool.create_tables(engine)
        with engine.begin() as connection:
            connection.exec_driver_sql("CREATE TABLE effects (ref text, at timestamptz DEFAULT clock_timestamp())")
        with _process(tool.route(listener.fileno()), variables, pass_fds=[listener.fileno()]):
            rig = Rig(tool, engine, listener.getsockname()[1], variables)
            rig.prepare()
            yield rig
        engine.dispose()


@contextmanager
def _process(command, variables, **options):
    with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL, **options) as process:
        try:
            yield
        finally:
            process.terminate()
