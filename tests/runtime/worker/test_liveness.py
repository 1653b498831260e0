"""A loop that waits for a dependency is alive, and one that hangs is not."""

import logging

from inboxgen.runtime.worker import health as module


def test_only_the_time_after_a_pause_counts_as_a_hang(monkeypatch, caplog):
    now = 0
    monkeypatch.setattr(module, "monotonic", lambda: now)
    health = module.Health("credit", 5, logging.getLogger(__name__))
    health.record_activity(pause_seconds=10)

    now = 14
    assert health.is_alive
    assert not health.check()
    assert caplog.messages == []

    now = 16  # The next connection attempt has not returned.
    assert not health.is_alive
    assert not health.check()
    assert not health.check()
    assert caplog.text.count("credit: no progress for 5 seconds") == 1
