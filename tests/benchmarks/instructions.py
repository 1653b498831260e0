"""The client's instructions for a delivery and for an unrelated transaction, with the runtime. This needs Valgrind.

Unlike a time, the count hardly depends on what else the machine is doing. It leaves out the kernel and the server.

The runtime's listeners leave SQLAlchemy's dispatch of connection events off, which keeps an unrelated transaction
cheap. The exception is an engine with a `StaticPool` that has had a delivery.

Run: python -m tests.benchmarks.instructions [--drivers NAME ...] [--checkout CHECKOUT]
"""

from argparse import ArgumentParser
from compileall import compile_dir
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks import counted_calls
from tests.benchmarks.callgrind import count_instructions, require_valgrind
from tests.benchmarks.checkout import add_checkout_option
from tests.benchmarks.drivers import DRIVERS
from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.library import Database, check_effects, generate, url_text

SYNC_DRIVERS = [name for name, driver in DRIVERS.items() if driver.api == "sync"]


def measure(driver, checkout):
    """Return the instructions per message by title."""
    with TemporaryDirectory() as name, driver.database() as url:
        folder = generate(Path(name, "sync"), api="sync", dialects=[url.get_backend_name()], checkout=checkout)
        compile_dir(folder, quiet=1)  # compiling is slow under Valgrind
        database = Database(url, folder)
        counts, expected = count_instructions(counted_calls, [url_text(url), folder])
        check_effects(database.count_effects(), expected)
    return counts


def cell(counts, title):
    baseline = next(iter(counts.values()))
    return f"{counts[title] / 1000:,.0f} ({counts[title] / baseline - 1:+.0%})"


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--drivers", nargs="+", choices=SYNC_DRIVERS, default=["psycopg", "sqlite"])
    add_checkout_option(parser)
    options = parser.parse_args()
    require_valgrind(parser)

    drivers = [DRIVERS[name] for name in options.drivers]
    columns = [measure(driver, options.checkout) for driver in drivers]
    print_header("Thousand instructions for a transaction with one `INSERT`", *(driver.title for driver in drivers))
    for title in columns[0]:
        print_row(title, *(cell(counts, title) for counts in columns))


if __name__ == "__main__":
    main()
