"""GitHub never retries, so a failed event needs an operator at once."""

from collections import Counter

import pytest

from tests.runtime.webhooks.batches import BASE, SPECS, Crash, stripe_event

GITHUB = BASE + "producer: github\n"
HEADERS = {"x-github-delivery": "a", "x-github-event": "push"}


def test_a_failed_github_event_alerts_until_it_is_replayed(start, caplog):
    server = start(GITHUB)
    server.errors["a"] = LookupError()
    assert server.post({"id": "a"}, **HEADERS) == 503  # Redelivery scripts look for this status.
    assert "the sender never retries" in caplog.text
    assert "will be retried" not in caplog.text
    assert server.command("dead-letters check").code == 1
    (row,) = server.rows
    why = server.command("why a").out
    assert f"dead-letters replay {row.id}" in why
    assert "broker" not in why

    server.errors.clear()
    assert server.command(f"dead-letters replay {row.id}").code == 0
    assert (server.effects, server.command("dead-letters check").code) == (Counter("a"), 0)


def test_a_github_event_that_may_be_running_does_not_alert(start):
    server = start(GITHUB)
    server.errors["a"] = Crash()
    with pytest.raises(Crash):
        server.post({"id": "a"}, **HEADERS)
    assert (server.listed(), server.command("dead-letters check").code) == ([("a", "at work", 1)], 0)


def test_a_failed_stripe_event_waits_for_its_retry(start, caplog):
    server = start(SPECS["stripe"])
    server.errors["a"] = LookupError()
    assert server.post(stripe_event(1)) == 503
    assert "will be retried" in caplog.text
    assert server.command("dead-letters check").code == 0
