"""Each tool's throughput, relative to no inbox on the same driver."""

from contextlib import ExitStack, contextmanager
from statistics import median
from timeit import repeat

from redis import Redis

from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.latency import routes_to
from tests.benchmarks.library import Variant, measure, url_text
from tests.benchmarks.peers.rig import REDIS_URL, installed, started
from tests.support.servers import postgresql_server


def _time_redis(url):
    with Redis.from_url(url_text(url)) as client:
        return median(repeat(client.ping, number=1, repeat=300))


def _measure_route(rigs, route, redis_route, options):
    """Return each tool's seconds per message in each round."""
    redis_url = url_text(REDIS_URL.set(**redis_route))
    variants = {
        rig.tool: Variant(rig.setup._replace(url=url_text(rig.url.set(**route)), redis_url=redis_url), "turn")
        for rig in rigs
    }

    @contextmanager
    def start(setup):
        with started(setup) as consumer:
            yield consumer
            # A later round would repeat any job that a queue has not yet recorded as finished.
            for rig in rigs:
                rig.wait_for_jobs()

    costs = measure(variants.values(), rigs, options, start=start)
    return {tool: costs[variant].seconds for tool, variant in variants.items()}


def print_throughput(tools, psycopg_baseline, asyncpg_baseline, options):
    baselines = [psycopg_baseline, asyncpg_baseline]
    with ExitStack() as stack:
        rigs = [stack.enter_context(installed(tool)) for tool in (*baselines, *tools)]
        print("\nPostgreSQL, then Redis:")
        routes = stack.enter_context(routes_to(postgresql_server()))
        redis_routes = stack.enter_context(routes_to(REDIS_URL, _time_redis))
        columns = [_measure_route(rigs, routes[name], redis_routes[name], options) for name in routes]

    print_header("Throughput relative to no inbox", *routes)
    for baseline in baselines:
        print_row(f"{baseline.title}, messages/s", *(f"{1 / median(seconds[baseline]):,.0f}" for seconds in columns))
    for tool in tools:
        baseline = asyncpg_baseline if tool.uses_asyncpg else psycopg_baseline
        print_row(tool.title, *(Ratio.of(seconds[baseline], seconds[tool]) for seconds in columns))
    print(f"\nThe median and range of {options.rounds} rounds.")
