"""Instances with `runtime: copy` and `runtime: library` understand each other's markers and dead letters.

They store different names for the runtime's errors, and some of those names decide what a command may do.
"""

from dataclasses import replace

import pytest

from tests.runtime.dead_letters.harness import FAIL_LOCATION, SPEC, fail
from tests.runtime.dead_letters.letter_states import kill, store_mismatch
from tests.support.generated import generated
from tests.support.library import LIBRARY

WITH_BATCHES = SPEC.replace("broker:", "  bulk: {handles: Credit, batch: each}\nbroker:")
DIRECTIONS = {"to library": ("", LIBRARY), "to copy": (LIBRARY, "")}
ATOMICITY_ERRORS = {
    "single": lambda package: package.AtomicityError("the handler committed"),
    "batch": lambda package: package.batches.MarkersCommitted("the handler committed"),
}

pytestmark = pytest.mark.parametrize("harness", ["sqlite sync", "postgresql async"], indirect=True)


@pytest.fixture(params=DIRECTIONS)
def instances(request, harness):
    """Provide one message on an instance from before the switch, and on one from after it."""
    spec = WITH_BATCHES + ("api: async\n" if harness.async_url else "")
    old, new = (replace(harness, package=generated(spec + runtime)) for runtime in DIRECTIONS[request.param])
    new.set_handler("credit", new.apply)
    return old, new


@pytest.fixture
def new_command(instances, call):
    _, new = instances
    return lambda *arguments: call(new.package, new.async_url or new.engine.url, *arguments)


def test_failures_on_both_instances_add_up(instances):
    old, new = instances
    assert [instance.deliver(handler=fail) for instance in (old, new, old)] == ["again", "again", "dead"]


def test_a_failed_message_is_replayed_once(instances, new_command):
    old, _ = instances
    assert new_command("dead-letters", "replay", kill(old)).code == 0
    assert (old.deliver(), old.effects, old.letters) == ("DUPLICATE", 1, [])


def test_the_location_of_a_failure_is_shown(instances, new_command):
    old, _ = instances
    (row,) = new_command("dead-letters", "show", kill(old), "--json").data
    assert row["location"] == FAIL_LOCATION


def test_a_mismatch_is_replayed_only_on_request(instances, new_command):
    old, _ = instances
    letter = store_mismatch(old)
    assert (new_command("dead-letters", "replay", letter).code, old.effects) == (1, 1)
    assert (new_command("dead-letters", "replay", letter, "--accept-payload").code, old.effects) == (0, 2)


@pytest.mark.parametrize("error", ATOMICITY_ERRORS)
@pytest.mark.combine("instances", "error")
def test_a_marker_does_not_prove_the_effect_after_broken_atomicity(instances, new_command, error):
    old, new = instances
    assert old.deliver(handler=lambda session, message: None) == "PROCESSED"  # A marker without an effect.
    assert old.record(ATOMICITY_ERRORS[error](old.package)).dead
    (letter,) = old.letters

    result = new_command("dead-letters", "replay", str(letter.id))
    assert result.code == 1
    assert "the effect may be missing" in result.out
    assert new.deliver(redelivered=True) == "DUPLICATE"
    new.record(LookupError("a later failure"))
    assert [(kept.state, kept.error_class) for kept in new.letters] == [("dead", letter.error_class)]


def test_a_message_that_was_undecodable_is_replayed(instances, new_command):
    old, _ = instances
    assert old.record(old.package.decoding.Undecodable("the spec was too strict")).dead
    assert new_command("dead-letters", "replay", str(old.letters[0].id)).code == 0
    assert (old.effects, old.letters) == (1, [])


def test_dropping_an_undecodable_message_keeps_the_claim_of_other_content(instances, new_command):
    old, _ = instances
    with pytest.raises(LookupError):
        old.consume("mail", fail)
    replace(old, body=b"{").record(old.package.decoding.Undecodable("not JSON"), "mail")

    assert new_command("dead-letters", "drop", str(old.letters[0].id)).code == 0
    (summary,) = new_command("why", old.id, "--consumer", "mail", "--json").data
    assert summary["status"] == "parked"
