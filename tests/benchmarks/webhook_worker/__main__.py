"""A webhook's route and worker on PostgreSQL, beside Procrastinate.

In each round, the tools take turns in random order. A lost or repeated effect ends the benchmark with an error.

Run, with the extra `peers` installed: python -m tests.benchmarks.webhook_worker
"""

from argparse import ArgumentParser
from random import Random
from statistics import median, quantiles
from typing import NamedTuple

from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.webhook_worker.rig import rig_for
from tests.benchmarks.webhook_worker.tools import Inboxgen, Procrastinate

FEW = 100
TIMED_REQUESTS = 200


class Turn(NamedTuple):
    response_times: dict[int, list[float]]  # by the number of waiting rows
    drain_rates: dict[int, float]
    whole_rate: float


def take_turn(tool, options):
    times, rates = {}, {}
    with rig_for(tool) as rig:
        rig.response_times(FEW)  # These warm the route up, and then wait.
        times[FEW] = rig.response_times(TIMED_REQUESTS)
        with rig.working(options.concurrency):
            rig.wait_for_effects(FEW + TIMED_REQUESTS)
            whole_rate = rig.whole_rate(options.events)
            rates[FEW] = median(drain(rig, FEW, FEW) for _ in range(5))
            rates[options.many] = drain(rig, options.many, options.events)
        times[options.many] = rig.response_times(TIMED_REQUESTS)
    return Turn(times, rates, whole_rate)


def drain(rig, waiting, events):
    before = rig.effects()
    rig.fill(waiting)
    return rig.drain_rate(before, events)


def milliseconds(turns, waiting):
    percentiles = quantiles([1000 * time for turn in turns for time in turn.response_times[waiting]], n=100)
    return f"{percentiles[49]:.1f}, {percentiles[98]:.1f}"


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--events", type=int, default=2000, help="in a timed stretch (default: %(default)s)")
    parser.add_argument("--many", type=int, default=100_000, help="rows in the large backlog (default: %(default)s)")
    parser.add_argument("--concurrency", type=int, default=4, help="of each worker (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=0, help="for the order of the turns (default: %(default)s)")
    options = parser.parse_args()

    random, peer = Random(options.seed), Procrastinate()
    turns = {tool: [] for tool in (Inboxgen("sync"), Inboxgen("async"), peer)}
    for _ in range(options.rounds):
        for tool in random.sample(list(turns), len(turns)):
            turns[tool].append(take_turn(tool, options))

    sizes = (FEW, options.many)
    print_header(
        "Tool",
        *(f"Response in ms, {size:,} waiting" for size in sizes),
        *(f"Drained/s, {size:,} waiting" for size in sizes),
        "Request to effect, events/s",
        "Relative to Procrastinate",
    )
    for tool, own in turns.items():
        whole_rates = [turn.whole_rate for turn in own]
        print_row(
            tool.title,
            *(milliseconds(own, size) for size in sizes),
            *(f"{median(turn.drain_rates[size] for turn in own):,.0f}" for size in sizes),
            f"{median(whole_rates):,.0f}",
            Ratio.of(whole_rates, [turn.whole_rate for turn in turns[peer]]),
        )
    print(f"\nThe median of {options.rounds} rounds. Responses have the median and the 99th percentile.")


if __name__ == "__main__":
    main()
