"""Deliver overlapping batches from concurrent processes, one of which dies in the middle of its batch.

The processes are forked from one parent to save import time. Each prints the outcomes of its messages.

Run: python -m tests.runtime.batches.concurrent_workers PACKAGE URL BATCH [messages] [processes] [rounds]
"""

import gc
import importlib
import json
import os
import signal
import sys
from collections import Counter
from collections.abc import Callable
from random import Random

from sqlalchemy import create_engine, make_url
from sqlalchemy.orm import Session

import tests.support.mysql_tls  # noqa: F401
from tests.runtime.batches.shop import Shop, apply


def names(batch: str, messages: int) -> list[str]:
    """Return the messages that the batches are drawn from."""
    return [f"{batch} {number}" for number in range(messages)]


def deliver(shop: Shop, messages: list[str], rounds: int, seed: int) -> None:
    """Deliver half of the messages in a random order, a few times."""
    random, outcomes = Random(seed), Counter[str]()
    for _ in range(rounds):
        outcomes.update(shop.deliver(random.sample(messages, len(messages) // 2)))
    os.write(1, f"{json.dumps(outcomes)}\n".encode())  # one write, so that lines do not interleave


def die(shop: Shop, messages: list[str]) -> None:
    """Deliver all messages, and die halfway through the batch."""

    def handle(session: Session, message: str) -> None:
        apply(session, message)
        if message == messages[len(messages) // 2]:
            os.kill(os.getpid(), signal.SIGKILL)

    shop.deliver(messages, handle)


def child(package: str, url: str, batch: str, work: Callable[[Shop], None]) -> int:
    """Fork a process with its own engine."""
    if pid := os.fork():
        return pid
    try:
        patient = {"timeout": 60} if make_url(url).get_backend_name() == "sqlite" else {}
        work(Shop(importlib.import_module(package), create_engine(url, connect_args=patient), batch=batch))
    finally:
        os._exit(0)


def main(package: str, url: str, batch: str, messages: str = "60", processes: str = "4", rounds: str = "3") -> None:
    """Run the dying process first, while no markers exist, and then all others concurrently."""
    importlib.import_module(package)
    create_engine(url)  # imports the driver once for all children
    gc.freeze()
    made = names(batch, int(messages))
    dead = child(package, url, batch, lambda shop: die(shop, made))
    assert os.WTERMSIG(os.waitpid(dead, 0)[1]) == signal.SIGKILL
    seeds = range(int(processes))
    for pid in [child(package, url, batch, lambda shop, n=n: deliver(shop, made, int(rounds), n)) for n in seeds]:
        os.waitpid(pid, 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
