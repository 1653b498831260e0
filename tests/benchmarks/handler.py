"""The throughput of the generated functions on PostgreSQL, and what the package costs other queries in its process.

Run: python -m tests.benchmarks.handler
"""

from argparse import ArgumentParser
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from tests.benchmarks.calls import Setup
from tests.benchmarks.figures import Ratio, print_header, print_row, save
from tests.benchmarks.latency import DELAYED, LOOPBACK, routes_to
from tests.benchmarks.library import Database, Variant, add_arguments, generate, measure, url_text
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

NEW = "`consume_*`"
AGAINST_HAND = "`consume_*`, against the hand-written claim"
ASYNCPG = "asyncpg `consume_*` with the worker's engine, against a default asyncpg engine"


def comparisons(url, folders):
    """Return the variant and its baseline for each row of the table."""
    bare = Setup(url_text(url.set(drivername=POSTGRESQL_DRIVER)))
    inbox = bare._replace(folder=folders["sync"])
    bare_asyncpg = Setup(url_text(url.set(drivername="postgresql+asyncpg")))
    inbox_asyncpg = bare_asyncpg._replace(folder=folders["async"], has_worker_engine=True)
    plain = Variant(bare, "plain")
    return {
        "Hand-written `ON CONFLICT DO NOTHING`": (Variant(bare, "by_hand"), plain),
        NEW: (Variant(inbox, "new"), plain),
        AGAINST_HAND: (Variant(inbox, "new"), Variant(bare, "by_hand")),
        "`consume_*`, 10% duplicates": (Variant(inbox, "some_duplicates"), plain),
        "`consume_*`, only duplicates": (Variant(inbox, "duplicates"), plain),
        "`consume_*` with `fast_path`": (Variant(inbox, "fast_path"), plain),
        "`consume_*`, with a statement listener here and in the baseline": (
            Variant(inbox._replace(has_listener=True), "new"),
            Variant(bare._replace(has_listener=True), "plain"),
        ),
        "100 writes in one transaction, no inbox": (Variant(bare, "plain_batch"), plain),
        "`batch: each`, 100 messages": (Variant(inbox, "each"), plain),
        "`batch: each`, one of 100 fails": (Variant(inbox, "each_with_failure"), plain),
        "`batch: whole`, 100 messages with `executemany`": (Variant(inbox, "whole"), plain),
        ASYNCPG: (Variant(inbox_asyncpg, "new"), Variant(bare_asyncpg, "plain")),
    }


def compare_throughput(url, folders, database, options):
    ratios = {}
    rates = {}
    with routes_to(url) as routes:
        for name, route in routes.items():
            rows = comparisons(url.set(**route), folders)
            costs = measure([variant for pair in rows.values() for variant in pair], [database], options)
            for title, (variant, baseline) in rows.items():
                ratios[title, name] = Ratio.of(costs[baseline].seconds, costs[variant].seconds)
            _, plain = rows[NEW]
            rates[name] = 1 / median(costs[plain].seconds)
    print_header("Throughput relative to no inbox", *routes)
    print_row("No inbox, messages/s", *(f"{rate:,.0f}" for rate in rates.values()))
    for title in rows:
        print_row(title, *(ratios[title, name] for name in routes))
    save("psycopg", ratios[NEW, DELAYED])
    save("hand-written", ratios[AGAINST_HAND, LOOPBACK])
    save("asyncpg", ratios[ASYNCPG, DELAYED])


def compare_unrelated_queries(url, folders, database, options):
    bare = Setup(url_text(url.set(drivername=POSTGRESQL_DRIVER)))
    inbox = bare._replace(folder=folders["sync"])
    rows = {
        "That has imported the package": inbox,
        "That has also delivered messages": inbox._replace(first_path="new"),
        "Without the package, which shows the noise": bare._replace(copy=1),
    }
    costs = measure(
        [Variant(setup, "plain") for setup in (bare, *rows.values())], [database], options, on_one_core=True
    )
    baseline = costs[Variant(bare, "plain")].cpu_seconds
    print_header("An unrelated one-statement transaction in a process", "Extra CPU time")
    for title, setup in rows.items():
        middle, low, high = (ratio - 1 for ratio in Ratio.of(costs[Variant(setup, "plain")].cpu_seconds, baseline))
        print_row(title, f"{middle:+.1%} ({low:+.1%} to {high:+.1%})")


def main():
    parts = {"throughput": compare_throughput, "unrelated": compare_unrelated_queries}
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=parts, help="print only this table")
    add_arguments(parser, rounds=6, seconds=5)
    options = parser.parse_args()

    with TemporaryDirectory() as name, postgresql_database() as url:
        folders = {api: generate(Path(name, api), api=api, dialects=["postgresql"]) for api in ("sync", "async")}
        database = Database(url.set(drivername=POSTGRESQL_DRIVER), folders["sync"])
        for part in [options.only] if options.only else parts:
            parts[part](url, folders, database, options)
    print(f"\nThe median and range of {options.rounds} rounds.")


if __name__ == "__main__":
    main()
