"""Generates packages, and lets calls to them take turns with their baselines.

Importing a package adds listeners to the whole process, so each setup has a process of its own. Equal processes differ
in speed by a few percent, so every round starts new ones.
"""

import json
import os
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from random import Random
from statistics import median
from time import monotonic
from typing import NamedTuple

from sqlalchemy import text

from tests.benchmarks import ledger
from tests.benchmarks.calls import DUPLICATES, PACKAGE, Setup
from tests.benchmarks.figures import ROOT
from tests.support.servers import autocommit_engine

SPEC = """
inbox: orders
dialects: [{dialects}]
api: {api}
migrations: none
broker: {{kind: rabbitmq, client: {client}}}
consumers: {{credit: {{}}, notify: {{}}, lookup: {{fast_path: true}}, each: {{batch: each}}, whole: {{batch: whole}}}}
"""
CREATE_TABLES = f"""
import sys, sqlalchemy, {PACKAGE}
{PACKAGE}.Marker.metadata.create_all(sqlalchemy.create_engine(sys.stdin.read()))
"""
# psycopg prepares a statement at its sixth execution, and a batch executes its claim only once per turn.
BATCH_WARM_UP_TURNS = 6
BATCH_PATHS = ("each", "whole", "claim_batch", "by_hand_batch")


class Variant(NamedTuple):
    setup: Setup
    path: str  # for calls.Paths.prepare


class Costs(NamedTuple):
    """A variant's time per message in its median turn of each round. The CPU time is the client's."""

    seconds: list[float]
    cpu_seconds: list[float]


def add_arguments(parser, *, rounds, seconds):
    parser.add_argument("--rounds", type=int, default=rounds, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=seconds, help="the length of a round (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0, help="for the order of the turns (default: %(default)s)")


def generate_from(spec, folder, checkout=ROOT):
    folder.mkdir()
    (folder / "orders.yaml").write_text(spec)
    command = [sys.executable, "-m", "inboxgen", "new", folder / "orders.yaml"]
    result = subprocess.run(command, cwd=checkout, capture_output=True, text=True)
    if result.returncode:
        raise RuntimeError(f"`inboxgen new` of {checkout} failed:\n{result.stdout}{result.stderr}")


def generate(folder, *, api, dialects, checkout=ROOT):
    """Generate a package with the inboxgen of `checkout`, and return the folder to import it from."""
    client = "faststream" if api == "async" else "pika"
    generate_from(SPEC.format(api=api, client=client, dialects=", ".join(dialects)), folder, checkout)
    install_handlers(folder, api, "credit", "lookup", "each")
    return str(folder)


def install_handlers(folder, api, *consumers):
    """Make these consumers, and the one that is named `whole`, write to the ledger."""
    for consumer in consumers:
        ledger.install_handler(folder / PACKAGE, consumer, ledger.handle_async if api == "async" else ledger.handle)
    ledger.install_handler(
        folder / PACKAGE, "whole", ledger.handle_batch_async if api == "async" else ledger.handle_batch
    )


def url_text(url):
    return url.render_as_string(hide_password=False)


class Database:
    """A database with the ledger and the tables of the package in `folder`. The URL's driver must be synchronous."""

    def __init__(self, url, folder):
        self._engine = autocommit_engine(url)
        variables = os.environ | {"PYTHONPATH": folder}
        subprocess.run([sys.executable, "-c", CREATE_TABLES], input=url_text(url), env=variables, text=True, check=True)
        with self._engine.connect() as connection:
            connection.execute(text("CREATE TABLE ledger (amount integer)"))

    def count_effects(self):
        with self._engine.connect() as connection:
            return connection.scalar(text("SELECT count(*) FROM ledger"))


class Caller:
    """A process that runs calls.py, or another module that takes turns in the same way."""

    def __init__(self, process):
        self._process = process
        self.effects = 0

    def send(self, line):
        print(line, file=self._process.stdin, flush=True)

    def pin(self):
        """Keep the process on the same core as the others, since cores can differ in speed."""
        os.sched_setaffinity(self._process.pid, {min(os.sched_getaffinity(0))})

    def take_turn(self, path):
        """Return the wall time and the CPU time per message."""
        self.send(path)
        answer = self._process.stdout.readline()
        if not answer:
            raise RuntimeError(f"the process failed on the path {path!r}; see its error above")
        seconds, cpu_seconds, effects = json.loads(answer)
        self.effects += effects
        return seconds, cpu_seconds


@contextmanager
def started(setup):
    command = [sys.executable, "-m", "tests.benchmarks.calls"]
    with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            caller = Caller(process)
            caller.send(json.dumps(setup))
            yield caller
        finally:
            process.kill()


def measure(variants, databases, options, *, on_one_core=False, start=started):
    """Return the Costs of each variant. Raise an error if the databases do not get the expected number of effects."""
    random = Random(options.seed)
    costs = no_costs(variants)
    for _ in range(options.rounds):
        with warm_callers(costs, databases, start) as callers:
            if on_one_core:
                for caller in callers.values():
                    caller.pin()
            add_round(costs, callers, random, options.seconds)
    return costs


def no_costs(variants):
    return {variant: Costs([], []) for variant in variants}


@contextmanager
def warm_callers(variants, databases, start=started):
    """Yield a new process for each setup of the variants. Afterwards, check the effects of their turns."""
    before = sum(database.count_effects() for database in databases)
    with ExitStack() as stack:
        setups = dict.fromkeys(variant.setup for variant in variants)
        callers = {setup: stack.enter_context(start(setup)) for setup in setups}
        for variant in variants:
            for _ in range(_warm_up_turns(variant)):
                callers[variant.setup].take_turn(variant.path)
        yield callers
    expected = sum(caller.effects for caller in callers.values())
    written = sum(database.count_effects() for database in databases) - before
    check_effects(written, expected)


def add_round(costs, callers, random, seconds):
    """Let the variants of `costs` take turns, and append each one's median turn."""
    for variant, turns in _take_turns(list(costs), callers, random, seconds).items():
        wall_times, cpu_times = zip(*turns, strict=True)
        costs[variant].seconds.append(median(wall_times))
        costs[variant].cpu_seconds.append(median(cpu_times))


def check_effects(written, expected):
    if written != expected:
        raise RuntimeError(f"effects were lost or repeated: {written} rows were written instead of {expected}")


def _warm_up_turns(variant):
    if variant.path.removesuffix(DUPLICATES) in BATCH_PATHS:
        return BATCH_WARM_UP_TURNS
    return 2  # of at least four calls; the first turn of duplicates has new messages


def _take_turns(variants, callers, random, seconds):
    """Run one round, in which all variants have the same number of turns, and return their times."""
    turns = {variant: [] for variant in variants}
    deadline = monotonic() + seconds
    while True:
        for variant in random.sample(variants, len(variants)):
            turns[variant].append(callers[variant.setup].take_turn(variant.path))
        if monotonic() > deadline:
            return turns
