"""Count a child process's instructions with Valgrind's Callgrind. The first two functions run in the parent."""

import gc
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from shutil import which
from tempfile import TemporaryDirectory

from tests.benchmarks.calls import Turn
from tests.benchmarks.figures import ROOT

# Callgrind writes its count whenever this C function is called, which nothing else here does.
BOUNDARY = "getppid"
# Python specializes bytecode during the first calls, and psycopg prepares its statements.
WARM_UP_TURNS = 3


def require_valgrind(parser):
    if not which("valgrind"):
        parser.error("valgrind is not on the PATH. Install it, for example with `apt-get install valgrind`.")


def count_instructions(module, setup):
    """Run a module that calls `count`. Return the instructions per message by title, and the rows that it wrote."""
    with TemporaryDirectory() as folder:
        output = Path(folder, "callgrind")
        command = [
            "valgrind",
            "--quiet",
            "--tool=callgrind",
            "--instr-atstart=no",
            f"--dump-before={BOUNDARY}",
            f"--callgrind-out-file={output}",
            *(sys.executable, "-m", module.__name__),
        ]
        variables = os.environ | {"PYTHONHASHSEED": "0"}
        lines = subprocess.check_output(command, input=json.dumps(setup), cwd=ROOT, env=variables, text=True)
        counts = {}
        written = 0
        for number, (title, messages, effects) in enumerate(map(json.loads, lines.splitlines()), start=1):
            dump = output.with_suffix(f".{2 * number}").read_text()  # the odd ones have the warm-ups
            counts[title] = int(re.search(r"^totals: (\d+)", dump, re.MULTILINE)[1]) / messages
            written += effects
    return counts, written


def count(title, prepare_turn, take=Turn.take):
    """Take one turn between two boundaries, and print its title, its number of messages and the rows written."""
    warm_ups = [prepare_turn() for _ in range(WARM_UP_TURNS)]
    turn = prepare_turn()
    for warm_up in warm_ups:
        take(warm_up)
    gc.freeze()  # a full collection must not charge the imported objects to this turn
    os.getppid()
    take(turn)
    os.getppid()
    effects = sum(each.effects for each in (*warm_ups, turn))
    print(json.dumps([title, turn.messages, effects]))


def instrument(state):
    """Turn counting "on" or "off". Imports are several times as fast without it."""
    subprocess.run(["callgrind_control", f"--instr={state}", str(os.getpid())], capture_output=True, check=True)
