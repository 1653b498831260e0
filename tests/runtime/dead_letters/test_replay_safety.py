"""A replay deletes only the dead letters that it was asked for and has applied."""

import pytest

from tests.runtime.dead_letters.harness import SPEC
from tests.runtime.dead_letters.letter_states import FINGERPRINT, kill, store_mismatch
from tests.support.generated import generated


@pytest.mark.parametrize("api", ["sync", "async"])
def test_a_mismatch_survives_a_change_of_the_fingerprint(harness_on, call, api):
    harness = harness_on("sqlite", api)
    letter = store_mismatch(harness)
    harness.package = generated(SPEC.replace(FINGERPRINT, ", fingerprint: [amount], fast_path: true") + f"api: {api}\n")
    harness.set_handler("credit", harness.apply)
    replay = (harness.package, harness.async_url or harness.engine.url, "dead-letters", "replay", letter)

    result = call(*replay)
    assert (result.code, harness.effects, harness.letter) == (1, 1, (1, "dead", "mismatch"))
    assert "--accept-payload" in result.out

    assert call(*replay, "--accept-payload").code == 0
    assert (harness.effects, harness.letters) == (2, [])


@pytest.mark.parametrize(
    ("other_consumer", "flags"),
    [("", ()), ("  audit: {handles: Credit, fingerprint: all}\n", ("--accept-payload",))],
    ids=["from the spec", "from its consumer"],
)
def test_a_mismatch_survives_the_removal_of_the_fingerprint(harness_on, call, other_consumer, flags):
    harness = harness_on("sqlite")
    letter = store_mismatch(harness)
    package = generated(SPEC.replace(FINGERPRINT, "").replace("broker:", f"{other_consumer}broker:"))
    result = call(package, harness.engine.url, "dead-letters", "replay", letter, *flags)
    assert (result.code, harness.effects, harness.letter) == (1, 1, (1, "dead", "mismatch"))
    assert "new id" in result.out


@pytest.mark.parametrize("action", ["replay", "drop"])
def test_ids_cannot_be_combined_with_all(harness_on, call, action):
    harness = harness_on("sqlite")
    kill(harness)
    harness.set_handler("credit", harness.apply)
    result = call(harness.package, harness.engine.url, "dead-letters", action, "99999", "--all")
    assert (result.code, harness.effects, len(harness.letters)) == (2, 0, 1)
    assert "--all" in result.err


def test_a_marker_does_not_prove_the_effect_after_broken_atomicity(harness, call):
    assert harness.deliver(handler=lambda session, message: None) == "PROCESSED"  # A marker without an effect.
    assert harness.record(harness.package.AtomicityError("the handler committed")).dead
    (letter,) = harness.letters
    result = call(harness.package, harness.async_url or harness.engine.url, "dead-letters", "replay", str(letter.id))
    assert result.code == 1
    assert "the effect may be missing" in result.out
    assert harness.deliver(redelivered=True) == "DUPLICATE"
    assert [kept.state for kept in harness.letters] == ["dead"]


def test_other_content_that_failed_first_survives_the_removal_of_the_fingerprint(harness_on, call):
    harness = harness_on("sqlite")
    letter = kill(harness)
    harness.amount = 2
    assert harness.deliver() == "PROCESSED"
    result = call(generated(SPEC.replace(FINGERPRINT, "")), harness.engine.url, "dead-letters", "replay", letter)
    assert (result.code, harness.effects, len(harness.letters)) == (1, 1, 1)
