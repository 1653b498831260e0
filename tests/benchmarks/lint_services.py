"""The CPU time of `inboxgen lint` on a large application whose `get_db()` wraps `service_session`.

It should stay within twice the time for the same application without that call, in which W121 has nothing to check.

Run: python -m tests.benchmarks.lint_services [runs]
"""

from __future__ import annotations

import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from tests.benchmarks.cold_start import INBOXGEN, measure

SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nconsumers: [credit]\n"
MODULES = 100
SERVICES_PER_MODULE = 15
LAYERS = 10
GET_DB = """
from contextlib import contextmanager

import orders_inbox
from app import Sessions, delivery

@contextmanager
def get_db():
    outer = delivery.get()
    with {opening} as db:
        yield db
"""
PLAIN = "Sessions()"
JOINED = "orders_inbox.service_session(outer, Sessions) if outer else Sessions()"
SERVICE = """
def work_{number}(row):
    with get_db() as db:
        db.add(row)
        db.flush()
"""


def write_application(folder: Path) -> None:
    """Write the spec, and services that each open a session and call two services of the layer below."""
    (folder / "orders.yaml").write_text(SPEC, encoding="utf-8")
    for module in range(MODULES):
        has_layer_below = module % LAYERS > 0
        text = "from db import get_db\n"
        if has_layer_below:
            text += f"import services_{module - 1} as below\n"
        for number in range(SERVICES_PER_MODULE):
            text += SERVICE.format(number=number)
            if has_layer_below:
                text += f"    below.work_{number}(row)\n    below.work_{(number + 1) % SERVICES_PER_MODULE}(row)\n"
        (folder / f"services_{module}.py").write_text(text, encoding="utf-8")


def cpu_seconds(folder: Path, opening: str) -> float:
    """Lint the application with a `get_db()` that opens its session with this expression."""
    (folder / "db.py").write_text(GET_DB.format(opening=opening), encoding="utf-8")
    return measure(folder, *INBOXGEN, "lint", "orders.yaml").cpu


def main(runs: int = 5) -> None:
    """Print the median times without and with `service_session`, and their ratio."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        write_application(folder)
        measure(folder, *INBOXGEN, "new", "orders.yaml", "--init-alembic")
        cpu_seconds(folder, PLAIN)  # Compiles the bytecode.
        rounds = [(cpu_seconds(folder, PLAIN), cpu_seconds(folder, JOINED)) for _ in range(runs)]
    plain, joined = (median(column) for column in zip(*rounds, strict=True))
    print(f"{MODULES * SERVICES_PER_MODULE:,} services: {plain:.2f} CPU seconds, and {joined:.2f} with service_session")
    print(f"service_session takes {joined / plain:.1f} times as long")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
