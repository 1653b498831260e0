"""Ends the process if the Kafka client hangs while it holds the GIL.

No Python code can run then, not even a signal handler, but faulthandler's timer can. A
thread keeps resetting it, so a call that only waits for Kafka may take any time.

The process has only one such timer, so closing a client cancels the application's own
`dump_traceback_later()`, or pytest's `faulthandler_timeout`.
"""

import faulthandler
from collections.abc import Generator
from contextlib import contextmanager
from threading import Event, Lock, Thread

FROZEN_SECONDS = 20
_STDERR = 2  # sys.stderr may have been replaced by an object without a descriptor

# A process has only one such timer, so simultaneous blocks share it.
_lock = Lock()
_blocks: set[Event] = set()


@contextmanager
def exiting_if_frozen() -> Generator[None, None, None]:
    """Print all stacks and exit with code 1 if the interpreter freezes in the block."""
    ended = Event()
    try:
        with _lock:
            _blocks.add(ended)
            _reset_timer()
        Thread(target=_keep_resetting, args=(ended,), daemon=True).start()
        yield
    finally:
        ended.set()
        with _lock:
            _blocks.discard(ended)
            _reset_timer()


def _keep_resetting(ended: Event) -> None:
    while not ended.wait(FROZEN_SECONDS / 20):
        with _lock:
            _reset_timer()


def _reset_timer() -> None:
    if _blocks:
        faulthandler.dump_traceback_later(FROZEN_SECONDS, exit=True, file=_STDERR)
    else:
        faulthandler.cancel_dump_traceback_later()
