"""How the time and the peak memory of `dead-letters replay --all` grow with the number of dead letters.

Run on Linux: python -m tests.benchmarks.replay
"""

import subprocess
import sys
from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

import sqlalchemy as sa

from tests.benchmarks.figures import print_header, print_row
from tests.runtime.dead_letters.harness import BODY, SPEC
from tests.support.databases import database
from tests.support.generated import environment, generated

# Times the command without its imports. The peak in getrusage() would include that of the parent process.
MEASURED_COMMAND = """
import re, sys, time
from pathlib import Path
from {package}.__main__ import main
from {package}.handlers import credit

credit.handle = lambda session, message: None
started, started_cpu = time.perf_counter(), time.process_time()
assert main() == 0
peak = re.search(r"VmHWM:\\s*(\\d+)", Path("/proc/self/status").read_text())[1]
print(time.perf_counter() - started, time.process_time() - started_cpu, int(peak) / 1024)
"""


def fill(package, engine, count):
    letters = package.dead_letters.LETTERS
    rows = []
    for number in range(count):
        letter = letters.build("credit", package.MessageKey(message_id=str(number)), BODY.ljust(1000), {})
        values = letter.content | {letters.column.identity: letter.identity}
        rows.append({column.key: value for column, value in values.items()})
    with engine.begin() as connection:
        now = letters.now(connection)
        insert = letters.insert().values(state="dead", reason="failed", attempts=3, first_at=now, last_at=now)
        connection.execute(insert, rows)


def measure(server, count):
    """Return the seconds, the CPU seconds and the peak MiB of a replay."""
    package = generated(SPEC)
    with TemporaryDirectory() as folder, database(server, package, Path(folder), "wal") as engine:
        fill(package, engine, count)
        program = MEASURED_COMMAND.format(package=package.__name__)
        url = engine.url.render_as_string(hide_password=False)
        command = [sys.executable, "-c", program, "dead-letters", "replay", "--all", "--url", url]
        output = subprocess.check_output(command, env=environment(), text=True)
        with engine.connect() as connection:
            assert connection.scalar(sa.select(sa.func.count()).select_from(package.Marker)) == count
    return [float(figure) for figure in output.splitlines()[-1].split()]


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--server", choices=["postgresql", "mysql", "mariadb", "sqlite"], default="postgresql")
    parser.add_argument("--counts", nargs=2, type=int, default=[2_000, 20_000])
    options = parser.parse_args()

    results = [measure(options.server, count) for count in options.counts]
    print_header("Dead letters", "Seconds", "CPU seconds", "Peak MiB")
    for count, figures in zip(options.counts, results, strict=True):
        print_row(f"{count:,}", *(f"{figure:.1f}" for figure in figures))
    print_row("Ratio", *(f"{large / small:.2f}" for small, large in zip(*results, strict=True)))


if __name__ == "__main__":
    main()
