"""The CPU time per message on each driver, relative to the package that another checkout of inboxgen generates.

A second process with the other checkout's package shows the noise.

Run: python -m tests.benchmarks.against_checkout CHECKOUT
"""

from argparse import ArgumentParser
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks.calls import DUPLICATES, Setup
from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.drivers import DIALECTS, DRIVERS
from tests.benchmarks.figures import ROOT, Ratio, print_header, print_row
from tests.benchmarks.library import Database, Variant, add_arguments, generate, measure, url_text

PATHS = {
    "New": "consume",
    "Duplicate": "consume" + DUPLICATES,
    "`batch: each`": "each",
    "New, with decoding": "decoded",
}


def compare(driver, folder_of, options):
    """Print the row of one driver. `folder_of` returns a package, given its checkout and API."""
    setups = []
    databases = []
    with ExitStack() as stack:
        for checkout in (ROOT, options.checkout):  # their tables may differ
            url = stack.enter_context(driver.database())
            folder = folder_of(checkout, driver.api)
            databases.append(Database(driver.for_setup(url), folder))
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

    print_row(driver.title, *ratios(this), f"{max(abs(ratio.median - 1) for ratio in ratios(noise)):.2f}")


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=checkout_path)
    parser.add_argument("--drivers", nargs="+", choices=DRIVERS, default=list(DRIVERS))
    add_arguments(parser, rounds=5, seconds=6)
    options = parser.parse_args()

    with TemporaryDirectory() as root:

        @cache
        def folder_of(checkout, api):
            folder = Path(root, f"{'this' if checkout == ROOT else 'that'}-{api}")
            return generate(folder, api=api, dialects=DIALECTS, checkout=checkout)

        print_header("CPU time per message, relative to the other checkout", *PATHS, "Noise")
        for name in options.drivers:
            compare(DRIVERS[name], folder_of, options)
    print(f"\nThe median and range of {options.rounds} rounds. Lower is faster.")
    print("Noise is the largest difference in a median between two copies of the other checkout.")


if __name__ == "__main__":
    main()
