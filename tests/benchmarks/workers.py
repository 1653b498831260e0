"""The worker's throughput on PostgreSQL, relative to a plain consumer without an inbox.

In each round, the variants take turns in random order. A lost or repeated effect ends the benchmark with an error.

Run: python -m tests.benchmarks.workers
"""

from argparse import ArgumentParser
from contextlib import ExitStack
from random import Random
from statistics import median

from tests.benchmarks.consumer_process import BATCH, PLAIN, SINGLE, running
from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.latency import DELAYED, LOOPBACK, routes_to
from tests.benchmarks.sources import SOURCES
from tests.support.servers import postgresql_server

VARIANTS = (PLAIN, SINGLE, BATCH)
# Faster cases get more messages, so that all turns take about equally long.
VARIANT_FACTORS = {PLAIN: 1, SINGLE: 1, BATCH: 3}
ROUTE_FACTORS = {LOOPBACK: 2, DELAYED: 1}


def measure(source_class, route, messages, options):
    """Return each variant's measurements, one per round."""
    random = Random(options.seed)
    measurements = {variant: [] for variant in VARIANTS}
    with ExitStack() as stack:
        consumers = {variant: stack.enter_context(running(source_class, variant, **route)) for variant in VARIANTS}
        for _ in range(options.rounds):
            for variant in random.sample(VARIANTS, len(VARIANTS)):
                measurements[variant].append(consumers[variant].consume(messages * VARIANT_FACTORS[variant]))
        for consumer in consumers.values():
            consumer.check_effects()  # finds a repetition that came after the last turn
    return measurements


def report(source_class, route_name, measurements):
    rates = {variant: [each.messages_per_second for each in measurements[variant]] for variant in VARIANTS}
    single, batch = (Ratio.of(rates[variant], rates[PLAIN]) for variant in (SINGLE, BATCH))
    cpu_seconds = [median(each.cpu_seconds_per_message for each in measurements[variant]) for variant in VARIANTS]
    print_row(
        f"{source_class.title}, {source_class.api} {source_class.driver}",
        route_name,
        f"{median(rates[PLAIN]):,.0f}",
        single,
        batch,
        ", ".join(f"{1000 * seconds:.2f}" for seconds in cpu_seconds),
    )


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--brokers", nargs="+", choices=SOURCES, default=list(SOURCES))
    parser.add_argument("--rounds", type=int, default=7, help="default: %(default)s")
    parser.add_argument("--messages", type=int, default=300, help="in the smallest turn (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0, help="for the order of the turns (default: %(default)s)")
    options = parser.parse_args()

    with routes_to(postgresql_server()) as routes:
        cpu_title = "CPU ms per message: plain, worker, batch"
        print_header("Broker and driver", "Round trip", f"{PLAIN}, messages/s", SINGLE, BATCH, cpu_title)
        for broker in options.brokers:
            for name, route in routes.items():
                measurements = measure(SOURCES[broker], route, options.messages * ROUTE_FACTORS[name], options)
                report(SOURCES[broker], name, measurements)
    print(f"\nThe median and range of {options.rounds} rounds.")


if __name__ == "__main__":
    main()
