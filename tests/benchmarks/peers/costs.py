"""The round trips and stored bytes of a new message."""

from tests.benchmarks.figures import print_header, print_row
from tests.benchmarks.library import check_effects, url_text
from tests.benchmarks.peers.process import TURN_MESSAGES
from tests.benchmarks.peers.rig import REDIS_URL, installed
from tests.benchmarks.round_trips import counting

# These open the connections, prepare the statements, and fill the first page of each table and index.
WARM_UP_MESSAGES = 10 * TURN_MESSAGES
MESSAGES = 50 * TURN_MESSAGES
TOOL_TABLES = "FROM pg_stat_user_tables WHERE relname <> 'ledger'"


def _process(rig, consumer, count):
    for _ in range(count // TURN_MESSAGES):
        consumer.take_turn("turn")
    rig.wait_for_jobs()
    check_effects(rig.count_effects(), consumer.effects)


def _stored_bytes(rig):
    """Return the size of the tool's tables and indexes without dead rows, plus that of its Redis keys."""
    for (table,) in rig.connection.execute(f"SELECT relid::regclass::text {TOOL_TABLES}").fetchall():
        rig.connection.execute(f"VACUUM FULL {table}")
    in_postgresql = rig.scalar(f"SELECT coalesce(sum(pg_total_relation_size(relid)), 0) {TOOL_TABLES}")
    return in_postgresql + sum(map(rig.redis.memory_usage, rig.redis_keys()))


def print_costs(tools):
    print_header("For each new message", "Round trips", "Stored bytes")
    for tool in tools:
        with (
            installed(tool) as rig,
            counting(rig.url) as postgresql,
            counting(REDIS_URL) as redis,
            rig.start(url=url_text(postgresql.url), redis_url=url_text(redis.url)) as consumer,
        ):
            _process(rig, consumer, WARM_UP_MESSAGES)
            bytes_before = _stored_bytes(rig)
            trips_before = postgresql.trips + redis.trips
            _process(rig, consumer, MESSAGES)
            trips = postgresql.trips + redis.trips - trips_before
            stored_bytes = _stored_bytes(rig) - bytes_before
        print_row(tool.title, f"{trips / MESSAGES:.1f}", f"{stored_bytes / MESSAGES:,.0f}")
