"""The throughput of standalone packages on PostgreSQL, against a hand-written claim.

Run: python -m tests.benchmarks.standalone
"""

from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks import ledger
from tests.benchmarks.calls import PACKAGE, Setup
from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.latency import routes_to
from tests.benchmarks.library import Database, Variant, add_arguments, generate_from, measure, url_text
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

SPEC = "inbox: orders\nmigrations: none\nconsumers: [credit]\nruntime: {}\ntransaction: {}\ndialects: [{}]\n"
ALL_DIALECTS = "postgresql, sqlite, mysql, mariadb, mssql"
CLAIM = "Standalone `claim_*`"
PACKAGES = {
    CLAIM: ("none", "caller", "postgresql"),
    "Standalone `claim_*`, all dialects": ("none", "caller", ALL_DIALECTS),
    "Standalone `consume_*`": ("none", "managed", "postgresql"),
    "Standalone `consume_*`, all dialects": ("none", "managed", ALL_DIALECTS),
    "`claim_*` with the runtime": ("copy", "caller", "postgresql"),
}


def generate(folder, runtime, transaction, dialects):
    """Return the folder of a new package, and the path that delivers to it."""
    generate_from(SPEC.format(runtime, transaction, dialects), folder)
    if transaction == "caller":
        return str(folder), "claim"
    ledger.install_handler(folder / PACKAGE, "credit", ledger.handle)
    return str(folder), "new"


def comparisons(url, packages):
    """Return the variant and its baseline for each row of the table."""
    bare = Setup(url_text(url))
    rows = {
        title: (Variant(bare._replace(folder=folder), path), Variant(bare, "by_hand"))
        for title, (folder, path) in packages.items()
    }
    unrelated = rows[CLAIM][0]._replace(path="plain")
    return rows | {"An unrelated transaction, against a process without an inbox": (unrelated, Variant(bare, "plain"))}


def main():
    parser = ArgumentParser(description=__doc__)
    add_arguments(parser, rounds=5, seconds=2)
    options = parser.parse_args()

    ratios = {}
    with TemporaryDirectory() as root, postgresql_database() as server, routes_to(server) as routes:
        url = server.set(drivername=POSTGRESQL_DRIVER)
        packages = {title: generate(Path(root, str(index)), *PACKAGES[title]) for index, title in enumerate(PACKAGES)}
        database = Database(url, packages[CLAIM][0])
        for name, route in routes.items():
            rows = comparisons(url.set(**route), packages)
            costs = measure([variant for pair in rows.values() for variant in pair], [database], options)
            for title, (variant, baseline) in rows.items():
                ratios[title, name] = Ratio.of(costs[baseline].seconds, costs[variant].seconds)
    print_header("Throughput relative to a hand-written claim", *routes)
    for title in rows:
        print_row(title, *(ratios[title, name] for name in routes))
    print(f"\nThe median and range of {options.rounds} rounds.")


if __name__ == "__main__":
    main()
