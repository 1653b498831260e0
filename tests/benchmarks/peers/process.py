"""The process in which one tool runs. See rig.py, which starts it.

It reads its setup, and then a command from each line of its input. It answers each command with a line of JSON.
"""

import json
import logging
import sys
from pkgutil import resolve_name
from time import perf_counter, process_time
from typing import NamedTuple
from uuid import uuid4

from tests.benchmarks.peers.handler import Fault, pending_faults

TURN_MESSAGES = 30
RECOVERY_SECONDS = 4  # until Powertools and the queues take over the work of a killed process
TIMEOUT_SECONDS = 60


class Setup(NamedTuple):
    tool_class: str  # as module:class, in the folder tools/
    url: str
    redis_url: str
    folder: str | None  # of the generated package
    instance: str = "first"
    creates_tables: bool = False
    follows_crash: bool = False


def _message(message_id):
    return {"id": str(message_id), "amount": 1}


def _take_turn(tool):
    """Process new messages, and return the same figures as a turn in calls.py."""
    messages = [_message(uuid4()) for _ in range(TURN_MESSAGES)]
    started, cpu_started = perf_counter(), process_time()
    tool.process_all(messages)
    seconds, cpu_seconds = perf_counter() - started, process_time() - cpu_started
    return seconds / TURN_MESSAGES, cpu_seconds / TURN_MESSAGES, TURN_MESSAGES


def _deliver(tool, message_id, fault=None):
    """Return the delivery's error, or None to acknowledge it."""
    if fault:
        pending_faults.append(Fault(fault))
    try:
        tool.deliver(_message(message_id))
    except Exception as error:
        return repr(error)
    return None


COMMANDS = {"turn": _take_turn, "deliver": _deliver, "ping": lambda tool: None}


def main():
    logging.disable()  # so that no tool pays for its log
    setup = Setup(*json.loads(sys.stdin.readline()))
    tool = resolve_name(f"{__package__}.tools.{setup.tool_class}")(setup)
    if setup.creates_tables:
        tool.create_tables()
    tool.start()
    for line in sys.stdin:
        command, *arguments = line.split()
        print(json.dumps(COMMANDS[command](tool, *arguments)), flush=True)


if __name__ == "__main__":
    main()
