"""The peak memory of `seed`, for a small and a large source table.

Run: python -m tests.benchmarks.seed [sqlite|postgresql] [rows]
"""

import subprocess
import sys
import time
from contextlib import contextmanager
from tempfile import TemporaryDirectory

from sqlalchemy import URL

from tests.generator.adoption.inboxes import install, url_text
from tests.support.generated import environment
from tests.support.repositories import count, execute
from tests.support.servers import postgresql_database

SPEC = """
inbox: orders
dialects: [sqlite, postgresql]
consumers: [credit]
seed: {table: handled, page_by: id, key: {message_id: event_id}, consumer: "'credit'", processed: 1 = 1}
"""
EVENT_IDS = {"sqlite": "printf('%032x', id)", "postgresql": "md5(CAST(id AS text))"}
BASELINE_ROWS = 10_000
# Linux's ru_maxrss would include the memory of the parent process.
COMMAND = "from {}.__main__ import main; main(); print(open('/proc/self/status').read())"


@contextmanager
def database(dialect):
    if dialect == "postgresql":
        with postgresql_database() as url:
            yield url.set(drivername="postgresql+psycopg")
    else:
        with TemporaryDirectory() as folder:
            yield URL.create("sqlite", database=f"{folder}/shop.db")


def measure(dialect, rows):
    """Seed `rows` rows in a new process, and return its peak resident memory in KiB."""
    with database(dialect) as url:
        execute(
            url,
            "CREATE TABLE handled (id INTEGER PRIMARY KEY, event_id TEXT)",
            "INSERT INTO handled "
            f"WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < {rows}) "
            f"SELECT id, {EVENT_IDS[dialect]} FROM ids",
        )
        command = [sys.executable, "-c", COMMAND.format(install(SPEC, url).__name__), "seed", "--url", url_text(url)]
        started = time.monotonic()
        output = subprocess.check_output(command, env=environment(), text=True)
        seconds = time.monotonic() - started
        assert count(url, "inbox") == rows
    peak = int(output.partition("VmHWM:")[2].split()[0])
    print(f"{rows:,} rows: {peak / 1024:.1f} MiB, {seconds:.0f} s", flush=True)
    return peak


if __name__ == "__main__":
    dialect = sys.argv[1] if sys.argv[1:] else "sqlite"
    rows = int(sys.argv[2]) if sys.argv[2:] else 1_000_000
    baseline = measure(dialect, BASELINE_ROWS)
    print(f"memory ratio: {measure(dialect, rows) / baseline:.2f}")
