"""A deployed service as the cases see it: a source of messages, worker processes and a database."""

import json
import os
import re
import signal
import time
from importlib import import_module

from sqlalchemy import text

from inboxgen.runtime.dead_letters.headers import stored_headers
from tests.brokers.contract.adapter import DeadLetter, Launch, Message
from tests.brokers.contract.handlers import FOLDER_VARIABLE, Controls
from tests.brokers.contract.packages import package_for
from tests.brokers.transport.fork_server import EXIT_SIGNAL, IS_MEASURED
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until

TIMEOUT = float(os.environ.get("INBOXGEN_TEST_CONTRACT_TIMEOUT", TIMEOUT_SECONDS))
RECONNECT_TEXT = "trying again"
PRELOAD = ("psycopg", "sqlalchemy.dialects.postgresql", "tests.brokers.contract.handlers")
RESET_DATABASE = """
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type = 'client backend';
DROP SCHEMA public CASCADE;
CREATE SCHEMA public;
CREATE TABLE effects (position serial, message_id varchar(128), transaction_id bigint DEFAULT txid_current())
"""


def message(message_id, behavior=None, *, headers=(), group=0):
    """Build a valid message. `tests.brokers.contract.handlers` lists the behaviors."""
    body = json.dumps({"id": message_id, "behavior": behavior}).encode()
    return Message(message_id, body, headers, group)


class Worker:
    """A worker process."""

    def __init__(self, forks, process_id, log_file, health_file):
        self._forks = forks
        self._process_id = process_id
        self._log_file = log_file
        self._health_file = health_file
        self._exit_code = None
        self.may_exit = False

    def exit_code(self):
        """Return the exit code, or None if the process is running."""
        if self._exit_code is None:
            self._exit_code = self._forks.poll(self._process_id)
        return self._exit_code

    def wait(self):
        self.may_exit = True
        wait_until(lambda: self.exit_code() is not None, "the worker to exit", TIMEOUT)
        return self._exit_code

    def terminate(self):
        """Send SIGTERM without waiting."""
        assert self.exit_code() is None
        self.may_exit = True
        os.kill(self._process_id, signal.SIGTERM)

    def stop(self):
        """Send SIGTERM, and return the exit code."""
        self.terminate()
        return self.wait()

    def kill(self):
        """Send SIGKILL to the worker and its children."""
        if self.exit_code() is None:
            os.killpg(self._process_id, signal.SIGKILL)
        self.wait()

    def save_coverage(self):
        """Give a measured worker a moment to exit by itself."""
        if IS_MEASURED and self.exit_code() is None:
            os.killpg(self._process_id, EXIT_SIGNAL)
            deadline = time.monotonic() + 5
            while self.exit_code() is None and time.monotonic() < deadline:
                time.sleep(0.02)

    def log(self):
        return self._log_file.read_text(errors="replace") if self._log_file.exists() else ""

    def problems(self):
        """Count the logged warnings and errors."""
        return len(re.findall(r"\b(WARNING|ERROR|CRITICAL)\b", self.log()))

    def has_reconnected(self):
        return RECONNECT_TEXT in self.log()

    def last_healthy(self):
        """Return when the health file was last touched, or 0."""
        return self._health_file.stat().st_mtime if self._health_file.exists() else 0


class Service:
    """One inbox on an empty database."""

    def __init__(self, adapter, variant, source, engine, forks, folder):
        self.adapter = adapter
        self.variant = variant
        self.source = source
        self.engine = engine
        self.controls = Controls(folder)
        self.package = package_for(adapter, variant).__name__
        self.environment = dict(adapter.environment)
        self.workers = []
        self.forks = forks
        self._folder = folder
        folder.mkdir()
        engine.dispose()  # the reset terminates every other connection
        with engine.begin() as connection:
            connection.exec_driver_sql(RESET_DATABASE)
            import_module(f"{self.package}.models").Base.metadata.create_all(connection, checkfirst=False)

    def start(self, *options, concurrency=1, broker_url=None, database_url=None, variant=None):
        """Start a worker, without waiting for it to connect."""
        variant = variant or self.variant
        package = package_for(self.adapter, variant).__name__
        name = f"worker-{len(self.workers)}"
        launch = Launch(
            package=package,
            consumer=variant.consumer,
            source=self.source,
            broker_url=broker_url or self.source.url,
            database_url=(database_url or self.engine.url).render_as_string(hide_password=False),
            health_file=self._folder / f"{name}.health",
            concurrency=concurrency,
            options=options,
        )
        worker = self.spawn(*self.adapter.command(launch), package, name)
        self.workers.append(worker)
        return worker

    def spawn(self, module, arguments, package, name):
        """Run a module's `main()` in a process that the caller must end. Its log and health file have this name."""
        log_file = self._folder / f"{name}.log"
        variables = {
            FOLDER_VARIABLE: str(self._folder),
            "CONTRACT_PACKAGE": package,
            **self.environment,
        }
        preload = [*PRELOAD, *self.adapter.preload, f"{package}.transport", f"{package}.__main__"]
        process_id = self.forks.start(module, arguments, log_file, variables=variables, preload=preload)
        return Worker(self.forks, process_id, log_file, log_file.with_suffix(".health"))

    def close(self):
        """Kill the workers, and print their logs for pytest to show after a failure."""
        for number, worker in enumerate(self.workers):
            worker.save_coverage()
            worker.kill()
            print(f"--- {self.variant.inbox}, worker {number} ---\n{worker.log()[-4000:]}")

    def publish(self, *messages):
        for outgoing in messages:
            self.source.publish(outgoing)

    def query(self, statement):
        with self.engine.begin() as connection:
            return connection.execute(text(statement)).all()

    def effects(self):
        """Return the message id of each committed effect, in the order of the handler calls."""
        return [row.message_id for row in self.query("SELECT message_id FROM effects ORDER BY position")]

    def dead_letters(self):
        """Return the dead letters from the table if the spec has one, and otherwise from the broker."""
        if not self.variant.table:
            return self.source.dead_letters()
        letters = []
        # The last attempt is counted in advance, so its row is already dead while the handler runs.
        is_final = "state = 'dead' AND reason <> 'at work'"
        for row in self.query(f"SELECT * FROM {self.variant.inbox}_dead_letters WHERE {is_final} ORDER BY id"):
            message_id = next(iter(json.loads(row.message_key).values())) if row.message_key else None
            envelope = stored_headers(row._mapping).envelope
            letters.append(DeadLetter(message_id, envelope.body, envelope.headers, f"{row.reason}: {row.error}"))
        return letters

    def dead_ids(self):
        return {letter.id for letter in self.dead_letters()}

    def wait_until(self, condition, description):
        """Poll a condition, and fail at once if a worker exits unexpectedly."""

        def check():
            for worker in self.workers:
                assert worker.may_exit or worker.exit_code() is None, f"the worker exited with {worker.exit_code()}"
            return condition()

        wait_until(check, description, TIMEOUT)

    def wait_for_call(self, message_id, count=1):
        self.wait_until(lambda: self.controls.calls(message_id) >= count, f"handler call {count} for {message_id}")

    def wait_for_effects(self, *message_ids):
        self.wait_until(lambda: set(message_ids) <= set(self.effects()), f"the effects of {message_ids}")

    def restart_until_dead_lettered(self, message_id, **options):
        """Start a worker whenever the last one has crashed, until the message is a dead letter."""

        def restart():
            if not self.workers or self.workers[-1].exit_code() is not None:
                self.start(**options).may_exit = True
            return message_id in self.dead_ids()

        self.wait_until(restart, f"the dead letter of {message_id}")

    def stop_after_each_attempt(self, message_id, workers):
        """Start workers in turn, and stop each gracefully once its handler has received the message."""
        for _ in range(workers):
            calls = self.controls.calls(message_id)
            worker = self.start()
            self.wait_for_call(message_id, calls + 1)
            assert worker.stop() == 0

    def wait_until_healthy(self, worker):
        now = time.time()
        self.wait_until(lambda: worker.last_healthy() > now, "a fresh health file")

    def wait_until_unhealthy(self, worker):
        # A healthy worker touches the file many times a second.
        self.wait_until(lambda: time.time() - worker.last_healthy() > 0.7, "a stale health file")

    def assert_outcome(self, applied, dead=()):
        """Wait until all is settled. Check that exactly these messages were applied once, or dead-lettered."""
        expected = {*applied, *dead}
        self.wait_until(lambda: expected <= self._finished_ids(bool(dead)), f"the outcomes of {expected}")
        self.wait_until(self.source.is_settled, "every message to be settled")
        assert sorted(self.effects()) == sorted(applied)
        assert self.dead_ids() == set(dead)

    def _finished_ids(self, include_dead):
        return set(self.effects()) | (self.dead_ids() if include_dead else set())
