"""Faults on a three-node cluster: what is lost or doubled, and how many seconds the work pauses.

Each broker's module has `CLUSTER`, a class, and `SCENARIOS`, a sequence of functions. A scenario takes an `ExitStack`
and the healed cluster, and returns a list of `Result`. The exit code is 1 if any result has an error.

Run: python -m tests.benchmarks.clusters BROKER [SCENARIO...]
"""

import signal
import sys
from argparse import ArgumentParser
from contextlib import ExitStack
from importlib import import_module

from tests.benchmarks.figures import print_header, print_row
from tests.brokers.clusters.trial import Errors

BROKERS = ("rabbitmq", "nats", "kafka")


def play(cluster, scenario):
    """Print a row for each of the scenario's services, and return whether all were correct."""
    cluster.heal()
    with ExitStack() as stack:
        results = scenario(stack, cluster)
    for service, messages, errors, *figures in results:
        print_row(scenario.__name__, service, messages, *errors, *("" if cell is None else cell for cell in figures))
    return all(result.errors == Errors() for result in results)


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("broker", choices=BROKERS)
    parser.add_argument("scenarios", nargs="*", help="default: all")
    options = parser.parse_args()
    module = import_module(f"{__package__}.{options.broker}")
    scenarios = {scenario.__name__: scenario for scenario in module.SCENARIOS}
    if not scenarios.keys() >= set(options.scenarios):
        parser.error(f"the scenarios of {options.broker} are {', '.join(scenarios)}")

    signal.signal(signal.SIGTERM, signal.default_int_handler)  # the nodes must not outlive this process
    errors = [name.replace("_", " ").capitalize() for name in Errors._fields]
    print_header("Scenario", "Service", "Messages", *errors, "Copies", "Pause", "Relay's pause", "Producer's pause")
    with ExitStack() as stack:
        cluster = module.CLUSTER(stack)
        outcomes = [play(cluster, scenarios[name]) for name in options.scenarios or scenarios]
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    sys.exit(main())
