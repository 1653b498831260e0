"""`dead-letters drop --ignored` clears the types that were added to `ignore`, and keeps real failures."""

import pytest

from tests.runtime.dead_letters.item_service import ITEMS_SPEC

IGNORING = ITEMS_SPEC.replace('"customer.*"', '"customer.*", "check_*"')


def fail_to_decode(service, consumer):
    events = [{"id": name, "type": f"check_{name[0]}"} for name in ("a1", "a2", "b1")]
    service.settle(consumer, service.delivery(*events, {"id": "typo", "type": "payd"}, {"type": "paid"}))


def test_only_the_ignored_types_are_dropped(start):
    fail_to_decode(start(ITEMS_SPEC), "single")
    service = start(IGNORING)
    service.settle("single", service.delivery()._replace(body=b"not JSON"))
    preview = "3 would be dropped\n2 of type check_a\n1 of type check_b\n"
    assert service.command("drop", "--ignored", "--dry-run") == (0, preview, "")
    unconfirmed = service.command("drop", "--ignored")
    assert (unconfirmed.code, "2 of type check_a" in unconfirmed.err) == (3, True)
    assert service.letters == ["", "", "a1", "a2", "b1", "typo"]
    assert service.command("drop", "--ignored", "--yes") == (0, "3 dropped\n", "")
    assert service.letters == ["", "", "typo"]


def test_a_type_is_kept_for_a_consumer_that_does_not_ignore_it(start):
    for consumer in ("single", "bulk"):
        fail_to_decode(start(ITEMS_SPEC), consumer)
    service = start(ITEMS_SPEC.replace('"customer.*"', '"check_*"', 1))
    assert service.command("drop", "--ignored", "--consumer", "bulk", "--yes").out == "0 dropped\n"
    assert service.command("drop", "--ignored", "--yes").out == "3 dropped\n"
    assert len(service.command("list", "--consumer", "bulk", "--json").data) == 5


@pytest.mark.parametrize(("other_type", "dropped"), [("check_b", 1), ("paid", 0)])
def test_a_body_that_failed_as_a_whole_is_dropped_only_if_every_item_is_ignored(start, other_type, dropped):
    earlier = start(ITEMS_SPEC.replace("body.events", "body.wrong"))
    earlier.settle("single", earlier.delivery({"id": "a", "type": "check_a"}, {"id": "b", "type": other_type}))
    assert earlier.letters == [""]
    assert start(IGNORING).command("drop", "--ignored", "--yes").out == f"{dropped} dropped\n"


@pytest.mark.parametrize("action", ["list", "summary", "replay --all", "show 1"])
def test_no_other_action_takes_the_filter(start, action):
    result = start(ITEMS_SPEC).command(*action.split(), "--ignored")
    assert (result.code, "--ignored is an option of `drop`" in result.err) == (2, True)
