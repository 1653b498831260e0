"""How often each tool applies one message when it is copied, when its handler fails, and when its process is killed.

These functions play a broker that redelivers a message until it is acknowledged.
Each case returns whether the message was acknowledged in the end.
"""

from contextlib import contextmanager
from functools import partial
from time import monotonic, sleep
from uuid import uuid4

from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.library import check_effects
from tests.benchmarks.peers.handler import Fault
from tests.benchmarks.peers.process import RECOVERY_SECONDS
from tests.benchmarks.peers.rig import installed

REDELIVERY_SECONDS = 2 * RECOVERY_SECONDS
OVERLAP_SECONDS = 1
HANDLER_IS_BLOCKED = "EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid)))"


def _finish_delivery(rig, consumer, message_id):
    """Redeliver after each error, and return whether the message was acknowledged in time."""
    deadline = monotonic() + REDELIVERY_SECONDS
    while consumer.receive() is not None:
        if monotonic() > deadline:
            return False
        sleep(0.25)
        consumer.start_delivery(message_id)
    rig.wait_for_jobs()
    return True


def _deliver(rig, consumer, message_id, fault=""):
    consumer.start_delivery(message_id, fault)
    return _finish_delivery(rig, consumer, message_id)


@contextmanager
def _handlers_blocked(rig):
    with rig.connection.transaction():
        rig.connection.execute("LOCK TABLE ledger")
        yield


def late_copy(rig, message_id):
    with rig.start() as first, rig.start(instance="second") as second:
        return _deliver(rig, first, message_id) and _deliver(rig, second, message_id)


def race(rig, message_id):
    with rig.start() as first, rig.start(instance="second") as second:
        with _handlers_blocked(rig):
            first.start_delivery(message_id)
            rig.wait_until(HANDLER_IS_BLOCKED)
            second.start_delivery(message_id)
            sleep(OVERLAP_SECONDS)
        return _finish_delivery(rig, first, message_id) and _finish_delivery(rig, second, message_id)


def handler_raises(rig, message_id):
    with rig.start() as consumer:
        return _deliver(rig, consumer, message_id, Fault.RAISE)


def kill(fault, rig, message_id):
    before = rig.count_effects()
    is_queue = rig.tool.unfinished_jobs is not None
    with rig.start() as victim:
        # A queue acknowledges before its worker is killed, so the queue repeats the job and the broker does not.
        with _handlers_blocked(rig):
            victim.start_delivery(message_id, fault)
            is_acknowledged = is_queue and victim.receive() is None
        victim.wait_for_kill()
    # This shows that the process was killed on the intended side of the commit.
    check_effects(rig.count_effects() - before, 1 if fault is Fault.KILL_AFTER_COMMIT else 0)
    with rig.start(follows_crash=True) as successor:
        rig.wait_for_jobs()
        return is_acknowledged or _deliver(rig, successor, message_id)


CASES = {
    "Late copy": late_copy,
    "Race": race,
    "The handler raises once": handler_raises,
    "Killed before the commit": partial(kill, Fault.KILL_BEFORE_COMMIT),
    "Killed after the commit": partial(kill, Fault.KILL_AFTER_COMMIT),
}


def _run_case(case, rig):
    before = rig.count_effects()
    is_acknowledged = case(rig, uuid4())
    effects = rig.count_effects() - before
    cell = "1" if effects == 1 else f"**{effects}**"
    return cell if is_acknowledged else f"{cell}, not acknowledged"


def print_behavior(tools):
    print_header("Effects of one message", *CASES)
    for tool in tools:
        with installed(tool) as rig:
            print_row(tool.title, *(_run_case(case, rig) for case in CASES.values()))
