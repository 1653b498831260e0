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
