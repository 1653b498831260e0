"""`replay --dry-run` changes no row, although a replay dead-letters a waiting item that it cannot decode."""

import pytest

from tests.runtime.webhooks.batches import SPECS, Crash


@pytest.mark.parametrize("kind", ["each", "own"])
def test_a_waiting_undecodable_item_is_left_unchanged(start, kind):
    server = start(SPECS[kind])
    server.errors["a"] = Crash()
    with pytest.raises(Crash):
        server.post_batch("a", None)
    server.errors.clear()
    before = server.command("dead-letters list --json").data
    assert server.listed() == [("", "waiting", 0), ("a", "at work", 1)]

    assert "it has no key" in server.command("dead-letters replay --all --dry-run").out
    assert server.command("dead-letters list --json").data == before

    server.command("dead-letters replay --all")
    assert server.listed() == [("", "failed", 1)]
