"""The process whose instructions are counted. See instructions.py, which starts it under Callgrind.

One process takes all the steps, so that the baseline and the other rows share their memory layout.
"""

import gc
import json
import os
import subprocess
import sys
from functools import partial
from importlib import import_module

from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.benchmarks.calls import DUPLICATES, PACKAGE, Paths

# Callgrind writes its count whenever this C function is called, which nothing else here does.
BOUNDARY = "getppid"
# Python specializes bytecode during the first calls, and psycopg prepares its statements.
WARM_UP_TURNS = 3


def count(title, prepare_turn):
    """Take one turn between two boundaries, and print its title, its number of messages and the rows written."""
    warm_ups = [prepare_turn() for _ in range(WARM_UP_TURNS)]
    turn = prepare_turn()
    for warm_up in warm_ups:
        _take(warm_up)
    gc.freeze()  # a full collection must not charge the imported objects to this turn
    os.getppid()
    _take(turn)
    os.getppid()
    effects = sum(each.effects for each in (*warm_ups, turn))
    print(json.dumps([title, turn.messages, effects]))


def _take(turn):
    for argument in turn.arguments:
        turn.function(argument)


def _instrument(state):
    """Turn counting "on" or "off". Imports are several times as fast without it."""
    subprocess.run(["callgrind_control", f"--instr={state}", str(os.getpid())], capture_output=True, check=True)


def main():
    url, folder = json.load(sys.stdin)
    other_engine = Paths(sessionmaker(create_engine(url)), None)
    _instrument("on")
    count("No inbox", other_engine.plain)
    count("By hand, a prebuilt `text()`", other_engine.by_hand)

    _instrument("off")
    sys.path.insert(0, folder)
    same_engine = Paths(sessionmaker(create_engine(url)), import_module(PACKAGE))
    import_module(f"{PACKAGE}.deliveries")
    _instrument("on")
    count("Unrelated, after importing the package", other_engine.plain)
    count("`consume_*`", same_engine.consume)
    count("`consume_*` with one `after_commit` callback", same_engine.with_callback)
    count("`consume_*_batch` with one message", same_engine.batches_of_one)
    count("`consume_*` with the worker's decoding", same_engine.decoded)
    count("`consume_*`, a duplicate", partial(same_engine.prepare, "consume" + DUPLICATES))
    count("Unrelated, after deliveries on another engine", other_engine.plain)
    count("Unrelated, after deliveries on the same engine", same_engine.plain)


if __name__ == "__main__":
    main()
