from functools import partial

import pytest

from tests.runtime.webhooks.queue.queued import QueuedServer


@pytest.fixture
def queued(start):
    """A function that takes a spec with `worker: true`, and returns a `QueuedServer`."""
    return partial(start, kind=QueuedServer)
