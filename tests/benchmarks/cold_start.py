"""The run time of inboxgen's commands, each in a new process, relative to a comparable command.

Run: python -m tests.benchmarks.cold_start [runs]
"""

import os
import resource
import shutil
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
SPEC = ROOT / "examples" / "start" / "three_consumers.yaml"
INBOXGEN = ("-m", "inboxgen")
ALEMBIC = ("-m", "alembic")

AUTOGENERATE = "alembic revision --autogenerate"
BASELINES = {
    "new, first run": AUTOGENERATE,
    "new, changed spec": AUTOGENERATE,
    "--help": "import yaml",
    "check, up to date": "import yaml",
}


class Timing(NamedTuple):
    """The seconds that a command took. CPU time includes its subprocesses, and depends less on background load."""

    wall: float
    cpu: float


def seconds(arguments: tuple[str, ...], folder: Path, checkout: Path = ROOT) -> float:
    """Run Python in `folder` and return the wall time. Raises CalledProcessError if it fails."""
    environment = os.environ | {"PYTHONPATH": str(checkout), "DATABASE_URL": f"sqlite:///{folder / 'bench.db'}"}
    # The warm-up round compiles the checkout to bytecode, as pip does on installation.
    environment["PYTHONDONTWRITEBYTECODE"] = ""
    # The formatter's cache and Jinja's are inside the folder, so a new folder gives a true first run.
    caches = folder / ".caches"
    caches.mkdir(exist_ok=True)
    environment |= {"INBOXGEN_CACHE_DIR": str(caches), "TMPDIR": str(caches)}
    start = time.perf_counter()
    subprocess.run([sys.executable, *arguments], cwd=folder, env=environment, check=True, capture_output=True)
    return time.perf_counter() - start


def measure(folder: Path, *arguments: str, checkout: Path = ROOT) -> Timing:
    """Run Python in `folder` and return both its wall time and its CPU time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    wall = seconds(arguments, folder, checkout)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return Timing(wall, (after.ru_utime + after.ru_stime) - (before.ru_utime + before.ru_stime))


def add_consumer(spec: Path) -> None:
    """Change the spec in a way that affects several generated modules."""
    original = spec.read_text()
    changed = original.replace("\nconsumers:\n", "\nconsumers:\n  shipping: {handles: OrderPlaced}\n")
    assert changed != original
    spec.write_text(changed)


def run_round() -> dict[str, Timing]:
    """Time every command once in a new project. Each command sets the project up for the next."""
    timings = {}
    with TemporaryDirectory() as name:
        folder = Path(name)
        shutil.copy(SPEC, folder)
        timings["new, first run"] = measure(folder, *INBOXGEN, "new", SPEC.name, "--init-alembic")
        add_consumer(folder / SPEC.name)
        timings["new, changed spec"] = measure(folder, *INBOXGEN, "new", SPEC.name)
        timings["check, up to date"] = measure(folder, *INBOXGEN, "check", SPEC.name)
        timings["import yaml"] = measure(folder, "-c", "import yaml")
        timings["--help"] = measure(folder, *INBOXGEN, "--help")
        # Autogenerate needs a migrated database.
        seconds((*ALEMBIC, "upgrade", "head"), folder)
        timings[AUTOGENERATE] = measure(folder, *ALEMBIC, "revision", "--autogenerate", "-m", "benchmark")
    return timings


def main(runs: int = 5) -> None:
    """Print each command's median wall time, and its ratios to the baseline of the same round."""
    run_round()
    rounds = [run_round() for _ in range(runs)]
    print(f"{runs} rounds after one warm-up; min, median and max are wall time ratios, CPU is the median CPU ratio")
    print(f"{'command':<20}{'ms':>6}  {'baseline':<32}{'ms':>6}{'min':>7}{'median':>8}{'max':>7}{'CPU':>7}")
    for command, baseline in BASELINES.items():
        command_ms = 1000 * median(timings[command].wall for timings in rounds)
        baseline_ms = 1000 * median(timings[baseline].wall for timings in rounds)
        ratios = [timings[command].wall / timings[baseline].wall for timings in rounds]
        cpu_ratio = median(timings[command].cpu / timings[baseline].cpu for timings in rounds)
        print(
            f"{command:<20}{command_ms:>6.0f}  {baseline:<32}{baseline_ms:>6.0f}"
            f"{min(ratios):>7.2f}{median(ratios):>8.2f}{max(ratios):>7.2f}{cpu_ratio:>7.2f}"
        )


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
