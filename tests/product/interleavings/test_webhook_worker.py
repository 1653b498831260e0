"""Each event that got a 2xx status is applied exactly once, or is a dead letter until an operator drops it.

A failure names its seed. INBOXGEN_TEST_SCHEDULES sets the number of seeds.
"""

import os

import pytest

from tests.brokers.webhooks.batches import BASE
from tests.brokers.webhooks.worker.queued import SPECS, with_worker
from tests.product.interleavings.explorer.run import Violation
from tests.product.interleavings.queued_site import ACTORS, search
from tests.product.interleavings.test_webhooks import NO_PAUSE
from tests.support.generated import Change, generated

SINGLE = with_worker(BASE) + "key: {message_id: string(100)}\nproducer: {key: {message_id: body.id}}\n"
SHAPES = {"single": SINGLE, "items": SPECS["each"]}
LEVELS = [("postgresql", "READ COMMITTED"), ("mysql", "REPEATABLE READ"), ("sqlite", "wal")]
SEEDS = range(int(os.environ.get("INBOXGEN_TEST_SCHEDULES", 3)))


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize(("on", "level"), LEVELS)
def test_no_event_is_lost_or_repeated(open_database, on, level, shape):
    happened = search(open_database(on, level, actors=ACTORS), generated(SHAPES[shape], changes=(NO_PAUSE,)), SEEDS)
    print(dict(happened))
    assert happened["applied"] and happened["dead"]


RECEIVER, QUEUE = "_core/sync/webhook/receiver", "_core/webhook/request_queue"
# Each planted fault, and the violation that it must cause.
MUTATIONS = {
    "the route answers without a commit": (Change("_core/sync/webhook/intake", "return False", "return True"), "lost"),
    "a retry deletes the request": (
        Change(RECEIVER, "self._postpone([message.raw], decision.delay, RETRYING)", "self.acknowledge([message])"),
        "lost",
    ),
    "a release deletes the request": (Change(RECEIVER, "self._queue.release", "self._queue.remove"), "lost"),
    "a lease never expires": (
        Change(QUEUE, ".where(is_due)", ".where(is_due, column.reason != IN_FLIGHT)"),
        "never finished",
    ),
    "purge ignores a waiting resend": (
        Change("_core/commands/purge/needed_markers", "math.ceil(waited.total_seconds())", "0"),
        "applied twice",
    ),
}


@pytest.mark.parametrize("name", MUTATIONS)
def test_the_search_finds_a_planted_fault(open_database, name):
    change, violation = MUTATIONS[name]
    # SQLite is the fastest, but has no outages.
    database = open_database(*LEVELS[0 if "route" in name else -1], actors=ACTORS)
    with pytest.raises(Violation, match=f"^AssertionError: .*{violation}") as raised:
        search(database, generated(SINGLE, changes=(NO_PAUSE, change)), range(200))
    print({name: raised.value.__notes__})
