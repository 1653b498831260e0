"""The client's instructions for a delivery and for an unrelated transaction, on sync psycopg. This needs Valgrind.

Unlike a time, the count hardly depends on what else the machine is doing. It leaves out the kernel and the server.

Run: python -m tests.benchmarks.instructions
"""

import json
import os
import re
import subprocess
import sys
from argparse import ArgumentParser
from compileall import compile_dir
from pathlib import Path
from shutil import which
from tempfile import TemporaryDirectory

from tests.benchmarks import counted_calls
from tests.benchmarks.figures import ROOT, print_header, print_row
from tests.benchmarks.library import Database, check_effects, generate, url_text
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database


def count_instructions(url, folder, database):
    """Return the instructions per transaction by title, starting with the baseline."""
    output = Path(folder, "callgrind")
    command = [
        "valgrind",
        "--quiet",
        "--tool=callgrind",
        "--instr-atstart=no",
        f"--dump-before={counted_calls.BOUNDARY}",
        f"--callgrind-out-file={output}",
        *(sys.executable, "-m", counted_calls.__name__),
    ]
    variables = os.environ | {"PYTHONHASHSEED": "0"}
    setup = json.dumps([url_text(url), folder])
    lines = subprocess.check_output(command, input=setup, cwd=ROOT, env=variables, text=True).splitlines()
    counts = {}
    expected = 0
    for number, (title, messages, effects) in enumerate(map(json.loads, lines), start=1):
        dump = output.with_suffix(f".{2 * number}").read_text()  # the odd ones have the warm-ups
        counts[title] = int(re.search(r"^totals: (\d+)", dump, re.MULTILINE)[1]) / messages
        expected += effects
    check_effects(database.count_effects(), expected)
    return counts


def main():
    parser = ArgumentParser(description=__doc__)
    parser.parse_args()
    if not which("valgrind"):
        parser.error("valgrind is not on the PATH. Install it, for example with `apt-get install valgrind`.")

    with TemporaryDirectory() as name, postgresql_database() as database_url:
        url = database_url.set(drivername=POSTGRESQL_DRIVER)
        folder = generate(Path(name, "sync"), api="sync", dialects=["postgresql"])
        compile_dir(folder, quiet=1)  # compiling is slow under Valgrind
        counts = count_instructions(url, folder, Database(url, folder))
    baseline = next(iter(counts.values()))
    print_header("A transaction with one `INSERT`", "Thousand instructions", "Against no inbox")
    for title, instructions in counts.items():
        print_row(title, f"{instructions / 1000:,.0f}", f"{instructions / baseline - 1:+.1%}")


if __name__ == "__main__":
    main()
