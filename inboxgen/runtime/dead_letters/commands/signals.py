"""Lets a command finish its current step when it is asked to stop."""

import os
import signal
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from threading import current_thread, main_thread
from types import FrameType

from ...support.command_results import INTERRUPTED, CommandError

_SIGNAL_EXIT_BASE = 128  # A shell reports this plus the number of the fatal signal.
_STANDARD_ERROR = 2
_STOPPING = b"\nStopping after the current message. Interrupt again to abort it.\n"


@dataclass
class StopRequest:
    """The signal that asked the command to stop, if one has arrived."""

    signal_number: int | None = None


@contextmanager
def deferring_signals() -> Generator[StopRequest, None, None]:
    """Record the first SIGINT or SIGTERM, and raise CommandError after the block.

    A second signal interrupts the block, as Ctrl-C usually does.
    """
    request = StopRequest()
    interrupt = signal.getsignal(signal.SIGINT)  # asyncio's cancels the main task

    def on_signal(number: int, frame: FrameType | None) -> None:
        if request.signal_number is None:
            request.signal_number = number
            with suppress(OSError):  # print() would fail if it interrupted a print()
                os.write(_STANDARD_ERROR, _STOPPING)
        elif callable(interrupt):
            interrupt(number, frame)
        else:
            raise KeyboardInterrupt

    with ExitStack() as restore:
        for number in filter(_may_handle, (signal.SIGINT, signal.SIGTERM)):
            previous = signal.signal(number, on_signal)
            restore.callback(signal.signal, number, previous)
        yield request
    if request.signal_number is not None:
        raise CommandError(INTERRUPTED, _SIGNAL_EXIT_BASE + request.signal_number)


def _may_handle(number: int) -> bool:
    if current_thread() is not main_thread():
        return False
    # None is a handler that was installed outside Python, and could not be restored.
    return signal.getsignal(number) not in (signal.SIG_IGN, None)
