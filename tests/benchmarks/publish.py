"""The CPU time of `publish` with a Pydantic model, relative to the same message with declared fields.

Run: python -m tests.benchmarks.publish
"""

from argparse import ArgumentParser
from random import Random
from statistics import median
from time import process_time

from sqlalchemy import create_engine, text
from sqlalchemy.orm import Session

from examples.two_services.contracts import Credited
from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.support.generated import generated
from tests.support.servers import POSTGRESQL_DRIVER, postgresql_database

MESSAGES = 500
BASELINE = "Declared fields"
DEFINITIONS = {BASELINE: "{account: string, cents: bigint}", "A Pydantic model": f"{Credited.__module__}:Credited"}
SPEC = """
inbox: orders
dialects: [postgresql]
messages:
  Credited: {definition}
consumers: [credit]
outbox:
  broker: own
  publishes:
    Credited: {{to: credits, key: account}}
"""


def measure(package, engine):
    """Return this process's CPU microseconds for each `publish`, without building the message or committing."""
    messages = [package.messages.Credited(account="shop", cents=cents) for cents in range(MESSAGES)]
    with Session(engine) as session:
        session.connection()
        started = process_time()
        for message in messages:
            package.publish(session, message)
        seconds = process_time() - started
        if (rows := session.scalar(text("SELECT count(*) FROM orders_outbox"))) != MESSAGES:
            raise RuntimeError(f"the outbox has {rows} of {MESSAGES} messages")
    return 1e6 * seconds / MESSAGES


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=15, help="default: %(default)s")
    rounds = parser.parse_args().rounds

    random = Random(0)
    packages = {name: generated(SPEC.format(definition=definition)) for name, definition in DEFINITIONS.items()}
    times = {name: [] for name in packages}
    with postgresql_database() as url:
        engine = create_engine(url.set(drivername=POSTGRESQL_DRIVER))
        packages[BASELINE].Marker.metadata.create_all(engine)
        for package in packages.values():
            measure(package, engine)  # fills the statement caches
        for _ in range(rounds):
            for name in random.sample(list(packages), len(packages)):
                times[name].append(measure(packages[name], engine))
        engine.dispose()

    print_header("Message", "CPU microseconds per `publish`", "Relative to declared fields")
    for name, figures in times.items():
        print_row(name, f"{median(figures):.0f}", Ratio.of(figures, times[BASELINE]))


if __name__ == "__main__":
    main()
