"""What a standalone package costs on each driver, in the client's instructions and in round trips.

Unlike times, these counts hardly depend on what else the machine is doing. This needs Valgrind.

In 0.24, the guards' own code was spread over about 170 calls. On psycopg, the driver took about as much again for the
statements and pipelines that prevent an early commit.

Run: python -m tests.benchmarks.guard_costs [--drivers NAME ...] [--call begin] [--checkout CHECKOUT]

`--call begin` counts `begin` with `claim_*` instead of `consume_*`.
"""

from argparse import ArgumentParser
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.benchmarks import counted_drivers
from tests.benchmarks.callgrind import WARM_UP_TURNS, count_instructions, require_valgrind
from tests.benchmarks.calls import SINGLES, Setup
from tests.benchmarks.checkout import add_checkout_option
from tests.benchmarks.choices import STANDALONE_CALLER, STANDALONE_MANAGED, Choice, generate_package
from tests.benchmarks.counted_drivers import BASELINES, with_inbox
from tests.benchmarks.drivers import DRIVERS
from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.latency import delaying
from tests.benchmarks.library import Database, check_effects, started, url_text
from tests.benchmarks.round_trips import counting

CALLS = {
    "consume": ("`consume_*`", Choice(STANDALONE_MANAGED, "consume")),
    "begin": ("`begin` and `claim_*`", Choice(STANDALONE_CALLER, "begin_and_claim")),
}
# Under Valgrind, the client is so slow that a reply can arrive before it looks for one. Async psycopg then skips a wait
# in the event loop, and with it about 110,000 instructions. With this delay, every round trip has its wait.
REPLY_DELAY_SECONDS = 0.03


@contextmanager
def with_late_replies(driver, url):
    """Yield a URL through which the count does not depend on how soon the server answers."""
    if driver is not DRIVERS["psycopg-async"]:
        yield url
        return
    with delaying(url, REPLY_DELAY_SECONDS) as proxy:
        yield url.set(**proxy.route)


def count_round_trips(url, folder, call):
    """Return the round trips per message by path, and the rows written."""
    counts = {}
    with counting(url) as proxy, started(Setup(url_text(proxy.url), folder)) as caller:
        for path in (*BASELINES, *with_inbox(call)):
            for _ in range(WARM_UP_TURNS):
                caller.take_turn(path)
            before = proxy.trips
            caller.take_turn(path)
            counts[path] = (proxy.trips - before) / SINGLES
    return counts, caller.effects


def cells(counts, unit):
    """Return those without an inbox, by hand and with one. The last two also have the count for a duplicate."""
    plain, *others = (f"{count / unit:,.0f}" for count in counts.values())
    return plain, " / ".join(others[:2]), " / ".join(others[2:])


def measure(driver, root, choice, checkout):
    folder = generate_package(root, choice.package, driver.api, checkout)
    with driver.database() as url:
        database = Database(driver.for_setup(url), folder)
        with with_late_replies(driver, url) as route:
            instructions, expected = count_instructions(counted_drivers, [url_text(route), folder, choice.path])
        trips, effects = (
            count_round_trips(url, folder, choice.path) if url.host else (dict.fromkeys(instructions, 0), 0)
        )
        check_effects(database.count_effects(), expected + effects)
    ratio = instructions[choice.path] / instructions["by_hand"]
    print_row(driver.title, *cells(instructions, 1000), f"{ratio:.2f}", *cells(trips, 1))


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--drivers", nargs="+", choices=DRIVERS, default=list(DRIVERS))
    parser.add_argument("--call", choices=CALLS, default="consume", help="default: %(default)s")
    add_checkout_option(parser)
    options = parser.parse_args()
    title, choice = CALLS[options.call]
    require_valgrind(parser)
    print_header(
        "Driver",
        *("Thousand instructions: no inbox", "By hand", title, "New, against by hand"),
        *("Round trips: no inbox", "By hand", title),
    )
    with TemporaryDirectory() as root:
        for name in options.drivers:
            measure(DRIVERS[name], Path(root), choice, options.checkout)


if __name__ == "__main__":
    main()
