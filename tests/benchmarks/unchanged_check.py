"""The CPU time of `inboxgen check` in an unchanged project with 200 revisions, relative to another checkout.

Run: python -m tests.benchmarks.unchanged_check CHECKOUT
"""

from argparse import ArgumentParser
from pathlib import Path
from tempfile import TemporaryDirectory

from sqlalchemy import make_url

from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.cold_start import INBOXGEN, measure
from tests.benchmarks.figures import ROOT, Ratio
from tests.generator.repository.histories import STANDALONE, add_table, application

REVISIONS = 200
ROUNDS = 31


def create_project(folder, checkout):
    """Generate an inbox with the checkout, and return a function that times its `check`."""
    tree = application(folder, make_url("sqlite://"))
    for number in range(REVISIONS):
        add_table(tree, f"table_{number}")
    (folder / "orders.yaml").write_text(STANDALONE)
    measure(folder, *INBOXGEN, "new", "orders.yaml", "--configure", checkout=checkout)
    return lambda: measure(folder, *INBOXGEN, "check", checkout=checkout).cpu


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=checkout_path)
    checkouts = {"this": ROOT, "other": parser.parse_args().checkout}
    with TemporaryDirectory() as folder:
        timers = [create_project(Path(folder, name), checkout) for name, checkout in checkouts.items()]
        rounds = [[timer() for timer in timers] for _ in range(ROUNDS)]
    print(f"{Ratio.of(*zip(*rounds, strict=True))}: the median and range of {ROUNDS} rounds. Lower is faster.")


if __name__ == "__main__":
    main()
