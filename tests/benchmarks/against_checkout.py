"""The CPU time per message on each driver, relative to the package that another checkout of inboxgen generates.

A second process with the other checkout's package shows the noise.

Run: python -m tests.benchmarks.against_checkout CHECKOUT
"""

from argparse import ArgumentParser
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from sqlalchemy import URL

from tests.benchmarks.calls import Setup
from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.figures import ROOT, Ratio, print_header, print_row
from tests.benchmarks.library import Database, Variant, add_arguments, generate, measure, url_text
from tests.support.servers import POSTGRESQL_DRIVER, mariadb_database, mysql_database, postgresql_database

PATHS = {"New": "new", "Duplicate": "duplicates", "`batch: each`": "each", "New, with decoding": "decoded"}
DIALECTS = ["postgresql", "mysql", "mariadb", "sqlite"]


@contextmanager
def sqlite_database():
    with TemporaryDirectory() as folder:
        yield URL.create("sqlite", database=str(Path(folder, "orders.db")))


DRIVERS = {
    "psycopg": (postgresql_database, POSTGRESQL_DRIVER),
    "psycopg2": (postgresql_database, "postgresql+psycopg2"),
    "asyncpg": (postgresql_database, "postgresql+asyncpg"),
    "mysql": (mysql_database, "mysql+pymysql"),
    "mariadb": (mariadb_database, "mariadb+pymysql"),
    "sqlite": (sqlite_database, "sqlite+pysqlite"),
}


def compare(driver, folder_of, options):
    """Print the row of one driver. `folder_of` returns a package, given its checkout and API."""
    create_database, drivername = DRIVERS[driver]
    is_async = URL.create(drivername).get_dialect().is_async
    setups = []
    databases = []
    with ExitStack() as stack:
        for checkout in (ROOT, options.checkout):  # their tables may differ
            url = stack.enter_context(create_database()).set(drivername=drivername)
            folder = folder_of(checkout, "async" if is_async else "sync")
            databases.append(Database(url.set(drivername=POSTGRESQL_DRIVER) if is_async else url, folder))
            setups.append(Setup(url_text(url), folder))
        this, other = setups
        noise = other._replace(copy=1)
        variants = [Variant(setup, path) for setup in (this, other, noise) for path in PATHS.values()]
        costs = measure(variants, databases, options, on_one_core=True)

    def ratios(setup):
        return [
            Ratio.of(costs[Variant(setup, path)].cpu_seconds, costs[Variant(other, path)].cpu_seconds)
            for path in PATHS.values()
        ]

    print_row(f"`{drivername}`", *ratios(this), f"{max(abs(ratio.median - 1) for ratio in ratios(noise)):.2f}")


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=checkout_path)
    parser.add_argument("--drivers", nargs="+", choices=DRIVERS, default=list(DRIVERS))
    add_arguments(parser, rounds=5, seconds=6)
    options = parser.parse_args()

    with TemporaryDirectory() as name:

        @cache
        def folder_of(checkout, api):
            folder = Path(name, f"{'this' if checkout == ROOT else 'that'}-{api}")
            return generate(folder, api=api, dialects=DIALECTS, checkout=checkout)

        print_header("CPU time per message, relative to the other checkout", *PATHS, "Noise")
        for driver in options.drivers:
            compare(driver, folder_of, options)
    print(f"\nThe median and range of {options.rounds} rounds. Lower is faster.")
    print("Noise is the largest difference in a median between two copies of the other checkout.")


if __name__ == "__main__":
    main()
