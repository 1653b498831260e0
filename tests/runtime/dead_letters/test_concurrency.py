"""Failure counting with concurrent deliveries and crashing workers."""

import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
from sqlalchemy import event, select

from tests.runtime.dead_letters.harness import ASYNC_DRIVERS, Harness, fail
from tests.support.generated import environment
from tests.support.warm_start import warm

# Successive workers receive the message and are killed while handling it, as by the OOM killer.
CRASHING_WORKERS = """
import os, signal, sys
from importlib import import_module
from sqlalchemy import create_engine
from tests.runtime.dead_letters.harness import Harness
_, package, url, id = sys.argv
package = import_module(package)
for number in range(9):
    if not os.fork():
        harness = Harness(package, create_engine(url), id=id)
        outcome = harness.deliver(handler=lambda *_: os.kill(os.getpid(), signal.SIGKILL), redelivered=number > 0)
        os._exit(outcome != "dead")
    _, status = os.wait()
    if not os.WIFSIGNALED(status):
        print(number, os.WEXITSTATUS(status))
        break
"""


@pytest.mark.parametrize("on", ASYNC_DRIVERS)
def test_each_failure_is_counted(on: str, harness_on: Callable[..., Harness]) -> None:
    with ThreadPoolExecutor(8) as pool:
        for _ in range(5):
            harness = harness_on(on)
            found = list(pool.map(lambda number, harness=harness: harness.record(ValueError(number)), range(8)))
            assert sorted(failure.attempts for failure in found) == list(range(1, 9))
            assert harness.letter == (8, "dead", "failed")


@pytest.mark.parametrize("harness", ["postgresql sync"], indirect=True)
def test_a_concurrently_inserted_row_is_locked(harness):
    observed = replace(harness, engine=harness.engine.execution_options())
    letter = harness.package.models.DeadLetter
    query = select(letter.id).where(letter.message_key.contains(harness.id)).with_for_update(skip_locked=True)
    unlocked = []

    @event.listens_for(observed.engine, "after_cursor_execute")
    def interleave(connection, cursor, statement, *_):
        if statement.startswith("UPDATE") and cursor.rowcount == 0:
            harness.record(ValueError())
        elif statement.startswith("SELECT"):
            with harness.engine.begin() as other:
                unlocked.append(other.scalars(query).all())

    assert observed.record(ValueError()).attempts == 2
    assert unlocked == [[]]


@pytest.mark.parametrize("on", ASYNC_DRIVERS)
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_a_message_that_kills_its_worker_is_dead_lettered(on: str, harness_on: Callable[..., Harness]) -> None:
    harness = harness_on(on)
    url = harness.engine.url.render_as_string(hide_password=False)
    command = [sys.executable, "-c", CRASHING_WORKERS, harness.package.__name__, url, harness.id]
    completed = subprocess.run(command, env=warm(environment()), capture_output=True, text=True, check=True)
    assert completed.stdout == "4 0\n"  # the first delivery is not a redelivery, so it is not counted
    assert harness.letter == (3, "dead", "died")
    assert harness.effects == 0


# Replays are killed at each step, until the last one completes. Then two processes replay another dead letter
# concurrently.
CRASHING_REPLAYS = """
import os, signal, sys, time
from importlib import import_module
from sqlalchemy import Engine, event
from sqlalchemy.orm import Session
from tests.runtime.dead_letters.harness import Harness
_, package, url, *letters = sys.argv
package = import_module(package)

def replay(letter, step):
    id, number = letter.split(":")
    harness = Harness(package, None, id=id)

    def reach(name):
        if name == step:
            os.kill(os.getpid(), signal.SIGKILL)

    def apply(session, message):
        time.sleep(0.3)
        harness.apply(session, message)
        event.listen(Engine, "commit", lambda _: reach("committing"))
        event.listen(Session, "after_commit", lambda _: reach("committed"))
        reach("applied")

    harness.set_handler("credit", apply)
    sys.argv = ["orders", "dead-letters", "replay", number, "--url", url]
    import_module(f"{package.__name__}.__main__").main()

for letter, steps in (
    (letters[0], ["applied"]), (letters[0], ["committing"]), (letters[0], ["committed"]), (letters[0], [""]),
    (letters[1], ["", ""]),
):
    for step in steps:
        if not os.fork():
            replay(letter, step)
            sys.stdout.flush()
            os._exit(0)
    for _ in steps:
        os.wait()
"""


@pytest.mark.parametrize("on", ASYNC_DRIVERS)
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_killed_and_concurrent_replays_apply_once(on: str, harness_on: Callable[..., Harness]) -> None:
    posts = harness_on(on), harness_on(on)
    for harness in posts:
        while harness.deliver(handler=fail) != "dead":
            pass
    url = posts[0].engine.url.render_as_string(hide_password=False)
    letters = [f"{harness.id}:{harness.letters[0].id}" for harness in posts]
    command = [sys.executable, "-c", CRASHING_REPLAYS, posts[0].package.__name__, url, *letters]
    completed = subprocess.run(command, env=warm(environment()), capture_output=True, text=True, check=True)
    outcome = [line.partition(": ")[2] for line in completed.stdout.splitlines()]
    assert outcome[0].startswith("not found")
    assert outcome.count("handled") == 1
    assert [(harness.effects, harness.letters) for harness in posts] == [(1, [])] * 2
