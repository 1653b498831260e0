"""What differs from flavor_async.py by more than its keywords."""

from collections.abc import Callable
from concurrent.futures import Future
from contextvars import copy_context
from threading import Thread


def run_within(seconds: float, function: Callable[[], None]) -> None:
    """Run `function`, and raise TimeoutError if it takes longer than `seconds`."""
    outcome: Future[None] = Future()

    def run() -> None:
        try:
            function()
        except Exception as error:
            outcome.set_exception(error)
        else:
            outcome.set_result(None)

    # A driver cannot be interrupted, and an executor's thread would delay the exit.
    thread = Thread(target=copy_context().run, args=[run], daemon=True)
    thread.start()
    thread.join(seconds)
    outcome.result(timeout=0)
