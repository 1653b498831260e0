"""The throughput of what a user chooses between: a claim by hand, a standalone package, the runtime, and batches.

Each is measured with new messages and with duplicates, on each driver. With `--against`, all drivers together take
about six minutes.

Run: python -m tests.benchmarks.choices [--drivers NAME ...] [--against CHECKOUT] [--orm | --plot docs/throughput.svg]
"""

from argparse import ArgumentParser
from compileall import compile_dir
from functools import cache, partial
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

from tests.benchmarks import orm_handler
from tests.benchmarks.calls import BATCH, DUPLICATES, Setup
from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.drivers import DIALECTS, DRIVERS
from tests.benchmarks.figures import ROOT, Ratio, print_header, print_row
from tests.benchmarks.latency import LOOPBACK, proxy_to
from tests.benchmarks.library import (
    Database,
    Variant,
    add_arguments,
    add_round,
    generate_from,
    install_handlers,
    measure,
    no_costs,
    url_text,
    warm_callers,
)
from tests.support.servers import autocommit_engine

SPEC = """\
inbox: orders
runtime: {runtime}
transaction: {transaction}
api: {api}
extras: []
dialects: [{dialects}]
migrations: none
consumers: {consumers}
"""
DELAYED_SINGLES = 5  # messages in a turn through the proxy, where they take longer and vary less
KINDS = ("", DUPLICATES)  # of messages, as the suffix of a path


class Package(NamedTuple):
    runtime: str
    transaction: str
    consumers: str


class Choice(NamedTuple):
    package: Package | None
    path: str  # for calls.Paths.prepare


STANDALONE_CALLER = Package("none", "caller", "{credit: {}, whole: {batch: whole}}")
STANDALONE_MANAGED = Package("none", "managed", "[credit]")
RUNTIME_CALLER = STANDALONE_CALLER._replace(runtime="copy")
RUNTIME_MANAGED = Package("copy", "managed", "{credit: {}, each: {batch: each}, whole: {batch: whole}}")

NO_INBOX = Choice(None, "plain")
SINGLE_CHOICES = {
    "By hand": Choice(None, "by_hand"),
    "Standalone `claim_*`": Choice(STANDALONE_CALLER, "claim"),
    "Standalone `consume_*`": Choice(STANDALONE_MANAGED, "consume"),
    "Runtime `claim_*`": Choice(RUNTIME_CALLER, "claim"),
    "Runtime `consume_*`": Choice(RUNTIME_MANAGED, "consume"),
}
BATCH_BY_HAND = Choice(None, "by_hand_batch")
BATCH_CHOICES = {
    "Standalone `claim_*_batch`": Choice(STANDALONE_CALLER, "claim_batch"),
    "Runtime `claim_*_batch`": Choice(RUNTIME_CALLER, "claim_batch"),
    "Runtime `batch: whole`": Choice(RUNTIME_MANAGED, "whole"),
    "Runtime `batch: each`": Choice(RUNTIME_MANAGED, "each"),
}


class Case(NamedTuple):
    choice: Choice
    kind: str = ""
    checkout: Path = ROOT


@cache
def generate_package(root, package, api, checkout):
    """Return the folder from which to import the package, or None for a baseline."""
    if package is None:
        return None
    folder = root / f"{'this' if checkout == ROOT else 'that'}-{package.runtime}-{package.transaction}-{api}"
    generate_from(SPEC.format(api=api, dialects=", ".join(DIALECTS), **package._asdict()), folder, checkout)
    if package.transaction == "managed":
        install_handlers(folder, api, "credit", "each")
    compile_dir(folder, quiet=1)  # so that no process of any round has to
    return str(folder)


def is_compared(choice):
    """Return whether the other checkout's package also runs this choice."""
    # In 0.22, the runtime's `claim_*_batch` takes several round trips for each message, and so minutes here.
    return choice.package is not None and choice != Choice(RUNTIME_CALLER, "claim_batch")


def list_cases(options):
    choices = [*SINGLE_CHOICES.values(), *([] if options.orm else [BATCH_BY_HAND, *BATCH_CHOICES.values()])]
    cases = [Case(choice, kind) for choice in choices for kind in KINDS]
    if options.against:
        cases += [case._replace(checkout=options.against) for case in cases if is_compared(case.choice)]
    return [Case(NO_INBOX), *cases]


def measure_driver(driver, root, options):
    """Return each case's seconds per message in each round, by the name of the route."""
    folder_of = partial(generate_package, root)

    def variants_for(setup):
        return {
            case: Variant(
                setup._replace(folder=folder_of(case.choice.package, driver.api, case.checkout)),
                case.choice.path + case.kind,
            )
            for case in list_cases(options)
        }

    def by_case(variants, costs):
        return {case: costs[variant].seconds for case, variant in variants.items()}

    with driver.database() as url:
        database = Database(driver.for_setup(url), folder_of(STANDALONE_MANAGED, driver.api, ROOT))
        if options.orm:
            orm_handler.Payment.__table__.create(autocommit_engine(url))
        setup = Setup(url_text(url), has_orm_handler=options.orm)
        variants = variants_for(setup)
        times = {LOOPBACK: by_case(variants, measure(variants.values(), [database], options))}
        if driver.round_trips_ms:
            with proxy_to(url, driver.time_round_trip) as proxy:
                variants = variants_for(setup._replace(url=url_text(url.set(**proxy.route)), singles=DELAYED_SINGLES))
                delayed = measure_delayed(variants.values(), database, proxy, driver.round_trips_ms, options)
            times |= {f"{milliseconds} ms": by_case(variants, costs) for milliseconds, costs in delayed.items()}
    return times


def measure_delayed(variants, database, proxy, round_trips_ms, options):
    """Return the costs for each length of a round trip.

    Differences between equal processes hardly show here, so all rounds share theirs. These warm up without a delay.
    """
    random = Random(options.seed)
    costs = {milliseconds: no_costs(variants) for milliseconds in round_trips_ms}
    with warm_callers(variants, [database]) as callers:
        for milliseconds in round_trips_ms:
            proxy.set_round_trip(milliseconds / 1000)
            for _ in range(options.rounds):
                add_round(costs[milliseconds], callers, random, options.seconds)
    return costs


def print_table(title, rows, choices, baseline_of, options):
    """Print each choice's throughput for new messages and for duplicates, relative to `baseline_of(case)`."""

    def cell(times, choice):
        ratios = (Ratio.of(times[baseline_of(case)], times[case]) for case in (Case(choice, kind) for kind in KINDS))
        return " / ".join(str(ratio) if options.ranges else f"{ratio.median:.2f}" for ratio in ratios)

    print_header(title, *choices)
    for name, times in rows.items():
        print_row(name, *(cell(times, choice) for choice in choices.values()))


def print_tables(rows, options):
    print_header("Messages/s", "No inbox", *([] if options.orm else [f"By hand, in batches of {BATCH}"]))
    for name, times in rows.items():
        baselines = [Case(NO_INBOX), Case(BATCH_BY_HAND)]
        print_row(name, *(f"{1 / median(times[case]):,.0f}" for case in baselines if case in times))

    table = partial(print_table, rows=rows, options=options)
    table("Relative to no inbox", choices=SINGLE_CHOICES, baseline_of=lambda _: Case(NO_INBOX))
    batches = {} if options.orm else BATCH_CHOICES
    if batches:
        table("Relative to a batch by hand", choices=batches, baseline_of=lambda case: Case(BATCH_BY_HAND, case.kind))
    if options.against:
        generated = {title: choice for title, choice in (SINGLE_CHOICES | batches).items() if is_compared(choice)}
        table(
            "Relative to the other checkout",
            choices=generated,
            baseline_of=lambda case: case._replace(checkout=options.against),
        )
    print(f"\nThroughput for new messages / duplicates, as the median of {options.rounds} rounds. Higher is faster.")


def draw(routes, path):
    from tests.benchmarks.plot import save_plot  # only this option needs Matplotlib

    ratios = {
        name: {title: Ratio.of(times[Case(NO_INBOX)], times[Case(choice)]) for title, choice in SINGLE_CHOICES.items()}
        for name, times in routes.items()
    }
    save_plot(ratios, path)


def main():
    parser = ArgumentParser(description=__doc__)
    add_arguments(parser, rounds=3, seconds=2)
    parser.add_argument("--drivers", nargs="+", choices=DRIVERS, default=list(DRIVERS))
    parser.add_argument("--against", type=checkout_path, metavar="CHECKOUT", help="also measure its packages")
    parser.add_argument("--ranges", action="store_true", help="also print each ratio's range over the rounds")
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument("--orm", action="store_true", help="use a handler with ten ORM statements, and no batches")
    exclusive.add_argument("--plot", type=Path, metavar="FILE", help="also draw the first driver's results as SVG")
    options = parser.parse_args()
    drivers = [DRIVERS[name] for name in options.drivers]
    if options.orm and any(driver.api == "async" for driver in drivers):
        parser.error("the ORM handler is synchronous. Select drivers for it, as with `--drivers psycopg`.")

    results = {}
    with TemporaryDirectory() as root:
        for driver in drivers:
            print(f"Measuring {driver.title}.", flush=True)
            results[driver] = measure_driver(driver, Path(root), options)
    rows = {
        f"{driver.title}, {name.lower()}" if driver.round_trips_ms else driver.title: times
        for driver, routes in results.items()
        for name, times in routes.items()
    }
    print_tables(rows, options)
    if options.plot:
        draw(results[drivers[0]], options.plot)


if __name__ == "__main__":
    main()
