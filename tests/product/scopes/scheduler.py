"""Run threads or tasks one at a time, in an order that a seed decides.

The search is written once, as sync code. In an async scenario, each task runs that code in one of SQLAlchemy's
greenlets, where `wait` can await.
"""

import asyncio
import contextvars
import inspect
import random
import threading
from contextlib import contextmanager

from sqlalchemy.util import await_only, greenlet_spawn


def wait(result):
    """Return the result of a sync or an async call."""
    return await_only(result) if inspect.isawaitable(result) else result


@contextmanager
def entered(manager):
    """Enter a sync or an async context manager."""
    if hasattr(manager, "__enter__"):
        with manager as value:
            yield value
        return
    value = wait(manager.__aenter__())
    try:
        yield value
    except BaseException as error:
        if not wait(manager.__aexit__(type(error), error, error.__traceback__)):
            raise
    else:
        wait(manager.__aexit__(None, None, None))


class Scheduler:
    """Each thread or task has an event, its turn. It runs only while that event is set."""

    def __init__(self, seed, is_async):
        self._random = random.Random(seed)
        self._is_async = is_async
        self._new_turn = asyncio.Event if is_async else threading.Event
        self._current = self._new_turn()
        self._ready = [self._current]

    def step(self):
        """Let any ready thread or task continue, which may be this one."""
        turn = self._current
        turn.clear()
        self._choose_next()
        wait(turn.wait())

    def run(self, functions, *, inherit_context):
        """Run each function in a thread or task of its own, wait for all of them, and return their exceptions."""
        if not functions:
            return []
        parent = self._current
        turns = [self._new_turn() for _ in functions]
        errors = []

        def run_in_turn(function, turn):
            wait(turn.wait())
            try:
                function()
            except Exception as error:
                errors.append(error)
            self._ready.remove(turn)
            turns.remove(turn)
            if not turns:
                self._ready.append(parent)
            self._choose_next()

        workers = []
        for function, turn in zip(functions, turns, strict=True):
            context = contextvars.copy_context() if inherit_context else contextvars.Context()
            workers.append(self._start(context, run_in_turn, function, turn))
        self._ready += turns
        self._ready.remove(parent)
        self.step()
        for worker in workers:
            wait(worker if self._is_async else worker.join())
        return errors

    def _choose_next(self):
        self._current = self._random.choice(self._ready)
        self._current.set()

    def _start(self, context, *call):
        if self._is_async:
            return asyncio.create_task(greenlet_spawn(*call), context=context)
        thread = threading.Thread(target=context.run, args=call, daemon=True)
        thread.start()
        return thread
