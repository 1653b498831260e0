"""The throughput on PostgreSQL of what a user chooses between: by hand, standalone, the full runtime, and batches.

Run: python -m tests.benchmarks.choices [--orm | --plot docs/throughput.svg]
"""

from argparse import ArgumentParser
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from tests.benchmarks import ledger, orm_handler
from tests.benchmarks.calls import PACKAGE, Setup
from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.latency import routes_to
from tests.benchmarks.library import Database, Variant, add_arguments, generate, generate_from, measure, url_text
from tests.benchmarks.plot import save_plot
from tests.support.servers import POSTGRESQL_DRIVER, autocommit_engine, postgresql_database

SPEC = """\
inbox: orders
runtime: {}
transaction: {}
extras: []
dialects: [postgresql]
migrations: none
consumers: [credit]
"""


def generate_plain(folder, runtime, transaction):
    """Generate a package with one consumer, and return the folder to import it from."""
    generate_from(SPEC.format(runtime, transaction), folder)
    if transaction == "managed":
        ledger.install_handler(folder / PACKAGE, "credit", ledger.handle)
    return str(folder)


def generate_choices(root, full_package):
    """Return each choice's package folder, and the path in calls.py that delivers to it."""
    return {
        "By hand, a prebuilt `text()`": (None, "by_hand"),
        "By hand, `insert()` for each message": (None, "by_hand_built"),
        "Standalone, `claim_*`": (generate_plain(root / "standalone_claim", "none", "caller"), "claim"),
        "Standalone, `consume_*`": (generate_plain(root / "standalone_consume", "none", "managed"), "new"),
        "Full runtime, `claim_*`": (generate_plain(root / "runtime_claim", "copy", "caller"), "claim"),
        "Full runtime, `consume_*`": (full_package, "new"),
        "`batch: each`, 100 messages": (full_package, "each"),
        "`batch: whole`, 100 messages": (full_package, "whole"),
    }


def compare(choices, url, database, options):
    """Return the messages per second without an inbox, and each choice's ratio to that."""
    setup = Setup(url_text(url), has_orm_handler=options.orm)
    baseline = Variant(setup, "plain")
    variants = {title: Variant(setup._replace(folder=folder), path) for title, (folder, path) in choices.items()}
    costs = measure([baseline, *variants.values()], [database], options)
    ratios = {title: Ratio.of(costs[baseline].seconds, costs[variant].seconds) for title, variant in variants.items()}
    return 1 / median(costs[baseline].seconds), ratios


def main():
    parser = ArgumentParser(description=__doc__)
    add_arguments(parser, rounds=6, seconds=3)
    exclusive = parser.add_mutually_exclusive_group()
    exclusive.add_argument("--orm", action="store_true", help="use a handler with ten ORM statements, and no batches")
    exclusive.add_argument("--plot", type=Path, metavar="FILE", help="also draw the results as SVG")
    options = parser.parse_args()

    rates = {}
    ratios = {}
    with TemporaryDirectory() as root, postgresql_database() as server, routes_to(server) as routes:
        url = server.set(drivername=POSTGRESQL_DRIVER)
        full_package = generate(Path(root, "full"), api="sync", dialects=["postgresql"])
        choices = generate_choices(Path(root), full_package)
        database = Database(url, full_package)
        if options.orm:
            orm_handler.Payment.__table__.create(autocommit_engine(url))
            choices = {title: choice for title, choice in choices.items() if not title.startswith("`batch:")}
        for name, route in routes.items():
            rates[name], ratios[name] = compare(choices, url.set(**route), database, options)

    print_header("Throughput relative to no inbox", *routes)
    print_row("No inbox, messages/s", *(f"{rate:,.0f}" for rate in rates.values()))
    for title in choices:
        print_row(title, *(ratios[name][title] for name in routes))
    print(f"\nThe median and range of {options.rounds} rounds.")
    if options.plot:
        save_plot(ratios, options.plot)


if __name__ == "__main__":
    main()
