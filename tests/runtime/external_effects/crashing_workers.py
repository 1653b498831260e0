"""Run workers that each deliver one message, and kill or stop themselves at a given step.

They are forked from one parent to save import time.
"""

import importlib
import os
import signal
import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from sqlalchemy import create_engine, event

from tests.runtime.external_effects.harness import ExternalInbox, Ledger

STEPS = ("claim sent", "claimed", "worked", "completion sent", "completed")
STOPPED = "stopped"


def send_self(number: signal.Signals) -> None:
    os.kill(os.getpid(), number)


def die_at(inbox: ExternalInbox, step: str, message: str) -> None:
    """Deliver the message, and die at the given step."""
    die = partial(send_self, signal.SIGKILL)
    commits: list[object] = []

    def note_commit(connection: object) -> None:
        commits.append(connection)
        if step == {1: "claim sent", 2: "completion sent"}.get(len(commits)):
            die()

    def work(message: str, claim: Any) -> None:
        if step == "claimed":
            die()
        inbox.work(message, claim)
        if step == "worked":
            die()

    event.listen(inbox.engine, "commit", note_commit)
    inbox.deliver(message.split()[0], message, work)
    die()


def outlive_the_lease(inbox: ExternalInbox, message: str) -> None:
    """Stop inside the handler until another process resumes this one, and then print the outcome."""

    def work(message: str, claim: Any) -> None:
        inbox.work(message, claim)
        send_self(signal.SIGSTOP)

    print(inbox.outcome_of("retry", message, work), flush=True)


def child(work: Callable[[ExternalInbox], None], package: str, url: str, ledger: str) -> int:
    """Fork a worker with its own engine."""
    if pid := os.fork():
        return pid
    try:
        work(ExternalInbox(importlib.import_module(package), create_engine(url), Ledger(ledger)))
    finally:
        os._exit(0)


def main(*arguments: str) -> None:
    importlib.import_module(arguments[0])
    create_engine(arguments[1])  # imports the driver
    dying = [
        child(partial(die_at, step=step, message=f"{policy} {step}"), *arguments)
        for policy in ("retry", "park", "fail")
        for step in STEPS
    ]
    stopped = child(partial(outlive_the_lease, message=STOPPED), *arguments)
    for pid in dying:
        assert os.WTERMSIG(os.waitpid(pid, 0)[1]) == signal.SIGKILL
    assert os.WIFSTOPPED(os.waitpid(stopped, os.WUNTRACED)[1])
    print(stopped, flush=True)
    os.waitpid(stopped, 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
