"""The throughput of the full runtime on PostgreSQL with options, a failure, and the worker's engine on asyncpg.

Run: python -m tests.benchmarks.handler
"""

from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks.calls import DUPLICATES, Setup
from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.latency import routes_to
from tests.benchmarks.library import Database, Variant, add_arguments, generate, measure, url_text
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database


def comparisons(url, folders):
    """Return the variant and its baseline for each row of the table."""
    bare = Setup(url_text(url.set(drivername=POSTGRESQL_DRIVER)))
    inbox = bare._replace(folder=folders["sync"])
    bare_asyncpg = Setup(url_text(url.set(drivername="postgresql+asyncpg")), has_typed_parameter=True)
    inbox_asyncpg = bare_asyncpg._replace(folder=folders["async"], has_worker_engine=True)
    plain = Variant(bare, "plain")
    plain_asyncpg = Variant(bare_asyncpg, "plain")
    return {
        "`consume_*` with `fast_path`": (Variant(inbox, "fast_path"), plain),
        "`consume_*`, with a statement listener here and in the baseline": (
            Variant(inbox._replace(has_listener=True), "consume"),
            Variant(bare._replace(has_listener=True), "plain"),
        ),
        "100 writes in one transaction, no inbox": (Variant(bare, "plain_batch"), plain),
        "`batch: each`, one of 100 fails": (Variant(inbox, "each_with_failure"), plain),
        "asyncpg `consume_*` with the worker's engine": (Variant(inbox_asyncpg, "consume"), plain_asyncpg),
        "asyncpg, only duplicates": (Variant(inbox_asyncpg, "consume" + DUPLICATES), plain_asyncpg),
        "asyncpg, uncast `text()` here and in the baseline": (
            Variant(inbox_asyncpg._replace(has_typed_parameter=False), "consume"),
            Variant(bare_asyncpg._replace(has_typed_parameter=False), "plain"),
        ),
    }


def compare_throughput(url, folders, database, options):
    ratios = {}
    with routes_to(url) as routes:
        for name, route in routes.items():
            rows = comparisons(url.set(**route), folders)
            costs = measure([variant for pair in rows.values() for variant in pair], [database], options)
            for title, (variant, baseline) in rows.items():
                ratios[title, name] = Ratio.of(costs[baseline].seconds, costs[variant].seconds)
    print_header("Throughput relative to no inbox", *routes)
    for title in rows:
        print_row(title, *(ratios[title, name] for name in routes))


def main():
    parser = ArgumentParser(description=__doc__)
    add_arguments(parser, rounds=5, seconds=3)
    options = parser.parse_args()

    with TemporaryDirectory() as name, postgresql_database() as url:
        folders = {api: generate(Path(name, api), api=api, dialects=["postgresql"]) for api in ("sync", "async")}
        database = Database(url.set(drivername=POSTGRESQL_DRIVER), folders["sync"])
        compare_throughput(url, folders, database, options)
    print(f"\nThe median and range of {options.rounds} rounds.")


if __name__ == "__main__":
    main()
