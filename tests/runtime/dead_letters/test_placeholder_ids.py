"""A message with an id such as "None" is dead-lettered, and the rows of earlier releases for it stay usable."""

from importlib import import_module

import pytest

from tests.runtime.dead_letters.item_service import ITEMS_SPEC
from tests.support.generated import Change

# Up to 0.22, a package stored the same rows, but accepted such an id.
EARLIER = {"changes": (Change("key", "_check.only_id(", "("),)}
SPEC = ITEMS_SPEC.replace("fingerprint: [id], ", "")
WITH_EXTRA_COLUMN = SPEC + "extra_columns: {kind: {type: string(20), from: body.type}}\n"


def event(number, event_id="None"):
    return {"id": event_id, "type": "paid", "data": number}


def fail(service, consumer, *events):
    service.errors["None"] = LookupError()
    for content in events:
        service.settle(consumer, service.delivery(content))


def statuses(service):
    return [row["status"] for row in service.command("list", "--json").data]


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("consumer", ["single", "bulk", "mail"])
def test_each_message_is_dead_lettered_although_a_marker_is_stored(start, consumer, api):
    earlier = start(SPEC, **EARLIER)
    earlier.settle(consumer, earlier.delivery(event(1)))
    service = start(f"{SPEC}api: {api}\n")
    deliveries = [service.delivery(content) for content in (event(2), event(3, "a"), event(4), event(5, "b"))]
    assert [decision.action.name for decision in service.decide(consumer, *deliveries)] == ["ACKNOWLEDGE"] * 4
    assert service.effects == ["None", "a", "b"]
    assert statuses(service) == ["dead", "dead"]

    # One of them may be a copy of the message that was applied.
    result = service.replay()
    assert result.out.count("its id is a placeholder with a marker") == 2
    assert "publish" not in (result.out + result.err).lower()
    assert (service.effects, service.letters) == (["None", "a", "b"], ["", ""])


def test_without_a_marker_it_is_like_any_message_without_a_key(start):
    service = start(SPEC)
    service.settle("single", service.delivery(event(1, "undefined")))
    assert "message_id is 'undefined', a placeholder" in (output := service.replay().out)
    assert "publish it again with a valid key" in output
    assert (service.effects, service.letters) == ([], [""])


@pytest.mark.parametrize("spec", [SPEC, WITH_EXTRA_COLUMN], ids=["plain", "extra column"])
def test_one_stored_letter_is_replayed_and_its_marker_proves_nothing_for_another(start, spec):
    fail(start(spec, **EARLIER), "single", event(1), event(2))
    service = start(spec)
    assert statuses(service) == ["dead", "dead"]
    result = service.replay()
    assert "its id is a placeholder with a marker" in result.out
    assert "new id" not in result.out + result.err
    assert (service.effects, statuses(service)) == (["None"], ["unverified"])

    why = service.call(service.harness.package, service.engine.url, "why", "None")
    assert "the marker may belong to another message" in why.out
    service.command("drop", str(service.command("list", "--json").data[0]["id"]), "--yes")
    assert service.letters == []


def test_letter_is_kept_if_the_marker_appears_during_its_replay(start, monkeypatch):
    earlier, service = start(SPEC, **EARLIER), start(SPEC)
    fail(earlier, "single", event(1))
    earlier.errors.clear()
    replay = import_module(f"{service.harness.package.__name__}._core.dead_letters.commands.replay_sync")

    def apply_another(*_):
        earlier.settle("single", earlier.delivery(event(2)))

    monkeypatch.setattr(replay, "check_replayable", apply_another)
    assert "its id is a placeholder with a marker" in service.replay().out
    assert (service.effects, service.letters) == (["None"], ["None"])


def test_parked_effect_is_resolved_under_its_stored_key(start):
    fail(start(SPEC, **EARLIER), "mail", event(1))
    service = start(SPEC)
    result = service.replay()
    assert "parked with an unknown result" in result.out
    assert "new id" not in result.out + result.err
    assert service.effects == []
    service.replay("--not-done")
    assert (service.effects, service.letters) == (["None"], [])
