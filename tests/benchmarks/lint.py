"""The CPU time of `inboxgen lint`, which should grow about linearly with the code that follows a claim.

Run: python -m tests.benchmarks.lint [runs]
"""

import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from tests.benchmarks.cold_start import INBOXGEN, measure
from tests.generator.lint.routes import long_route

SPEC = "inbox: orders\nruntime: none\ntransaction: caller\ndialects: [sqlite]\nconsumers: [credit]\n"
HELPERS = (1, 200, 2_000)


def cpu_seconds(folder: Path, helpers: int) -> float:
    """Lint a route that calls this many helpers."""
    (folder / "route.py").write_text(long_route(helpers), encoding="utf-8")
    return measure(folder, *INBOXGEN, "lint", "orders.yaml", "route.py").cpu


def main(runs: int = 5) -> None:
    """Print the median time for each size, and how much longer ten times the code takes without the start-up."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "orders.yaml").write_text(SPEC, encoding="utf-8")
        measure(folder, *INBOXGEN, "new", "orders.yaml", "--init-alembic")
        cpu_seconds(folder, 1)  # Compiles the bytecode.
        rounds = [[cpu_seconds(folder, helpers) for helpers in HELPERS] for _ in range(runs)]
    start_up, small, large = times = [median(column) for column in zip(*rounds, strict=True)]
    for helpers, seconds in zip(HELPERS, times, strict=True):
        print(f"{helpers:>6,} helpers: {seconds:5.2f} CPU seconds")
    print(f"ten times the code takes {(large - start_up) / (small - start_up):.1f} times as long")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
