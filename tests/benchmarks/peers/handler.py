"""The handler that every tool calls. It writes one row to the ledger, and can be made to fail once."""

import os
import signal
from enum import StrEnum, auto

from sqlalchemy import event

from tests.benchmarks import ledger


class Fault(StrEnum):
    RAISE = auto()
    KILL_BEFORE_COMMIT = auto()
    KILL_AFTER_COMMIT = auto()


# A fault is not part of the message, because some tools store the message and would repeat the fault at each retry.
pending_faults = []


def handle(session, message):
    ledger.handle(session, message)
    if not pending_faults:
        return
    match pending_faults.pop():
        case Fault.RAISE:
            raise RuntimeError("the handler failed")
        case Fault.KILL_BEFORE_COMMIT:
            _kill_process()
        case Fault.KILL_AFTER_COMMIT:
            event.listen(session, "after_commit", lambda _: _kill_process())


def _kill_process():
    os.kill(os.getpid(), signal.SIGKILL)
