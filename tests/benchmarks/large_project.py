"""The CPU time of the first `inboxgen new` in a project of 4,000 modules, relative to another checkout of inboxgen.

Run: python -m tests.benchmarks.large_project CHECKOUT
"""

from argparse import ArgumentParser
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from tests.benchmarks.checkout import checkout_path
from tests.benchmarks.cold_start import INBOXGEN, measure
from tests.benchmarks.figures import ROOT, Ratio, print_header, print_row

PACKAGES = 200
MODULES_PER_PACKAGE = 20
FUNCTIONS_PER_MODULE = 15
SPEC = "inbox: orders\nruntime: none\ndialects: [postgresql]\nconsumers: [credit]\n"
# As in an application, most imports recur in other modules, and some do not.
IMPORTS = """\
import logging
from datetime import UTC, datetime
from decimal import Decimal

from sqlalchemy import select
from sqlalchemy.orm import Session

from shop.area_{package} import Order
from shop.area_{package}.service_{neighbor} import total_0 as subtotal
"""
FUNCTION = """

def total_{number}(session: Session, customer: int) -> Decimal:
    orders = session.scalars(select(Order).where(Order.customer == customer))
    logging.info("adding up the orders of %s at %s", customer, datetime.now(UTC))
    return sum((order.amount for order in orders), subtotal(session, customer))
"""


def write_project(folder, packages):
    (folder / "pyproject.toml").write_text('[project]\nname = "shop"\n')
    (folder / "orders.yaml").write_text(SPEC)
    application = folder / "src" / "shop"
    application.mkdir(parents=True)
    (application / "__init__.py").touch()
    functions = "".join(FUNCTION.format(number=number) for number in range(FUNCTIONS_PER_MODULE))
    for package in range(packages):
        area = application / f"area_{package}"
        area.mkdir()
        (area / "__init__.py").touch()
        for module in range(1, MODULES_PER_PACKAGE):
            imports = IMPORTS.format(package=package, neighbor=module - 1)
            (area / f"service_{module}.py").write_text(imports + functions)


def cpu_seconds(checkout, packages):
    """Run the checkout's `new` in a new project, with empty caches."""
    with TemporaryDirectory() as name:
        folder = Path(name)
        write_project(folder, packages)
        return measure(folder, *INBOXGEN, "new", "orders.yaml", "--init-alembic", checkout=checkout).cpu


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=checkout_path)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")

    checkouts = (ROOT, options.checkout)
    for checkout in checkouts:
        cpu_seconds(checkout, packages=0)  # Compiles the bytecode.
    rounds = [[cpu_seconds(checkout, PACKAGES) for checkout in checkouts] for _ in range(options.rounds)]
    this, other = zip(*rounds, strict=True)
    print_header("This checkout, CPU seconds", "The other checkout, CPU seconds", "Ratio")
    print_row(f"{median(this):.1f}", f"{median(other):.1f}", Ratio.of(this, other))
    print(f"\nThe median and range of {options.rounds} rounds. Lower is faster.")


if __name__ == "__main__":
    main()
