"""Run the loops of `examples/own_loop` through duplicates, two failures and two kills, on any broker.

Triggers on the table of payments cause the faults, so the loops run unchanged. A message is identified by its amount.
"""

import inspect
import json
import subprocess
import sys
import time
from collections import Counter
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

from tests.support.faulty_error import FaultyError
from tests.support.generated import environment
from tests.support.warm_start import warm

EXAMPLE = Path(__file__).parents[3] / "examples" / "own_loop"
WAIT_SECONDS = 120

SENT_TWICE = range(1, 21)
FAILS_ONCE = 101
KILLED_BEFORE_COMMIT = 102
KILLED_AFTER_COMMIT = 103
RAISES_FAULTY_ERROR = 104
AFTER_THE_FAILURE = 200

PAYMENTS = f"""
CREATE TABLE payment (amount int);

CREATE SEQUENCE attempts;  -- A rollback does not reset it.
CREATE FUNCTION fail_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF nextval('attempts') = 1 THEN RAISE 'injected failure'; END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER fail_once AFTER INSERT ON payment
  FOR EACH ROW WHEN (NEW.amount = {FAILS_ONCE}) EXECUTE FUNCTION fail_once();

CREATE SEQUENCE faulty_attempts;
CREATE FUNCTION raise_faulty_error_once() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  IF nextval('faulty_attempts') = 1 THEN RAISE 'replace this error'; END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER raise_faulty_error_once AFTER INSERT ON payment
  FOR EACH ROW WHEN (NEW.amount = {RAISES_FAULTY_ERROR}) EXECUTE FUNCTION raise_faulty_error_once();

CREATE FUNCTION wait_for_test() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN
  PERFORM pg_advisory_xact_lock(NEW.amount);
  RETURN NEW;
END $$;
CREATE TRIGGER before_commit AFTER INSERT ON payment
  FOR EACH ROW WHEN (NEW.amount = {KILLED_BEFORE_COMMIT}) EXECUTE FUNCTION wait_for_test();
-- This one runs within COMMIT, which the server completes even if the client has died.
CREATE CONSTRAINT TRIGGER within_commit AFTER INSERT ON payment INITIALLY DEFERRED
  FOR EACH ROW WHEN (NEW.amount = {KILLED_AFTER_COMMIT}) EXECUTE FUNCTION wait_for_test();
"""
# A trigger cannot choose the exception's class, so this is appended to the business code.
FAULTY_ERROR_LISTENER = f"""
import os

import sqlalchemy

{inspect.getsource(FaultyError)}
@sqlalchemy.event.listens_for(sqlalchemy.Engine, "handle_error")
def replace_error(context):
    if "replace this error" in str(context.original_exception):
        os.write(1, b"raising FaultyError\\n")
        raise FaultyError
"""
HELD_INSTANCE = "SELECT application_name FROM pg_stat_activity WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))"


class Broker(Protocol):
    """A topic, queue or stream that belongs to one test."""

    settings: dict[str, str]  # BROKER_URL, SOURCE and any other variables of settings.py

    def publish(self, body: bytes, copy: int = 0) -> None:
        """Return once the broker has the message. `copy` is 1 for a second send."""

    def is_ready(self, instances: int) -> bool:
        """Return whether this many instances are subscribed."""

    def is_drained(self) -> bool:
        """Return whether every message has been delivered and acknowledged."""


def event(amount):
    return json.dumps({"event_id": f"event-{amount}", "amount": amount}).encode()


def edited(name, old, new):
    """Return the text of one of the example's files, with a replacement."""
    text = (EXAMPLE / name).read_text()
    assert old in text
    return text.replace(old, new)


class Service:
    """The instances of one loop, and their database."""

    starts_warm = True

    def __init__(self, script, broker: Broker, database, variables):
        self.broker = broker
        self.database = database
        self._script = script
        self._log = script.with_suffix(".log")
        self._variables = environment() | {"RETRY_SECONDS": "0.1"} | variables | broker.settings
        self._instances = {}
        self._starts = 0

    def start(self, instances=1, *, arguments=None, cwd=None, **settings):
        """Start the loop, or Python with other `arguments` and environment variables."""
        for _ in range(instances):
            self._starts += 1
            name = f"instance-{self._starts}"
            variables = (
                (warm(self._variables) if self.starts_warm else self._variables) | settings | {"PGAPPNAME": name}
            )
            command = [sys.executable, "-u", *(arguments or [self._script])]
            with self._log.open("ab") as log:
                self._instances[name] = subprocess.Popen(command, cwd=cwd, env=variables, stdout=log, stderr=log)

    def kill(self, name):
        process = self._instances.pop(name)
        process.kill()
        process.wait()

    def wait_for_exit(self):
        """Return the exit status of the only instance."""
        (process,) = self._instances.values()
        return process.wait(WAIT_SECONDS)

    def close(self):
        for name in list(self._instances):
            self.kill(name)

    def log(self):
        return self._log.read_text(errors="replace")

    def payments(self):
        """Return how often each amount was applied."""
        return Counter(amount for (amount,) in self.database.execute("SELECT amount FROM payment"))

    def wait(self, condition, what):
        """Return the condition's first true result. Fail at once if an instance exits."""
        deadline = time.monotonic() + WAIT_SECONDS
        while not (result := condition()):
            for name, process in self._instances.items():
                assert process.poll() is None, f"{name} exited:\n{self.log()[-4000:]}"
            assert time.monotonic() < deadline, f"timed out waiting for {what}:\n{self.log()[-4000:]}"
            time.sleep(0.1)
        return result

    def wait_until_ready(self):
        self.wait(lambda: self.broker.is_ready(len(self._instances)), "the instances to subscribe")

    def drain(self):
        self.wait(self.broker.is_drained, "the acknowledgements")

    @contextmanager
    def holding(self, amount):
        """Publish one of the `KILLED_*` messages, pause its transaction, and yield the name of its instance."""
        self.database.execute("SELECT pg_advisory_lock(%s)", [amount])
        try:
            self.broker.publish(event(amount))
            (name,) = self.wait(lambda: self.database.execute(HELD_INSTANCE).fetchone(), f"message {amount}")
            yield name
        finally:
            self.database.execute("SELECT pg_advisory_unlock(%s)", [amount])

    def expect_once(self, amounts):
        """Check that exactly these messages take effect, each once."""
        self.drain()
        assert self.payments() == Counter(amounts)


class ForkingService(Service):
    """A loop that has child processes. Their fate after a kill depends on their real parent."""

    starts_warm = False


def trial(service):
    """Check that every message takes effect once. Leave one instance running."""
    broker = service.broker
    service.start(2)
    service.wait_until_ready()
    for amount in SENT_TWICE:
        broker.publish(event(amount))
        broker.publish(event(amount), copy=1)

    # A failed message must come back without the help of a restart or a second send.
    faulty = [FAILS_ONCE, RAISES_FAULTY_ERROR]
    for amount in faulty:
        broker.publish(event(amount))
    broker.publish(event(AFTER_THE_FAILURE))
    service.expect_once([*SENT_TWICE, AFTER_THE_FAILURE, *faulty])
    assert "injected failure" in service.log()
    assert "raising FaultyError" in service.log()

    for amount in (KILLED_BEFORE_COMMIT, KILLED_AFTER_COMMIT):
        with service.holding(amount) as instance:
            service.kill(instance)
        if amount == KILLED_BEFORE_COMMIT:
            service.start()
        faulty.append(amount)
        service.expect_once([*SENT_TWICE, AFTER_THE_FAILURE, *faulty])
        service.wait_until_ready()

    for amount in (AFTER_THE_FAILURE, *faulty):
        broker.publish(event(amount), copy=1)
    service.expect_once([*SENT_TWICE, AFTER_THE_FAILURE, *faulty])
