"""A replay that a delivery overtakes, or whose dead letter has no fingerprint."""

import pytest

from tests.runtime.dead_letters.harness import SPEC
from tests.runtime.dead_letters.letter_states import FINGERPRINT, kill, overtake_replay
from tests.support.generated import generated

OTHER_FINGERPRINT = SPEC.replace(FINGERPRINT, "").replace(
    "broker:", "  audit: {handles: Credit, fingerprint: all}\nbroker:"
)


@pytest.mark.parametrize("flags", [[], ["--accept-payload"]], ids=["plain", "accepting"])
def test_a_letter_is_kept_if_other_content_overtakes_its_replay(harness_on, call, monkeypatch, flags):
    harness = harness_on("sqlite")
    letter = kill(harness)
    harness.amount = 2
    package = generated(OTHER_FINGERPRINT)  # The consumer itself no longer compares content.
    overtake_replay(monkeypatch, package, harness.deliver)
    result = call(package, harness.engine.url, "dead-letters", "replay", letter, *flags)
    assert (result.code, harness.effects, len(harness.letters)) == (1, 1, 1)
    assert "already used with different content" in result.out


def test_a_late_marker_does_not_prove_the_effect_after_broken_atomicity(harness_on, call, monkeypatch):
    harness = harness_on("sqlite")
    assert harness.record(harness.package.AtomicityError("the handler committed")).dead
    overtake_replay(monkeypatch, harness.package, lambda: harness.deliver(handler=lambda session, message: None))
    result = call(harness.package, harness.engine.url, "dead-letters", "replay", str(harness.letters[0].id))
    assert (result.code, len(harness.letters)) == (1, 1)
    assert "the effect may be missing" in result.out


def test_accepted_content_that_crashed_its_workers_is_applied_once(harness_on, call):
    harness = harness_on("sqlite")
    assert harness.deliver() == "PROCESSED"
    for body in (b'{"account": "a", "amount": 2}', b'{"amount": 2, "account": "a"}'):
        harness.body = body
        while not harness.note().dead:
            pass
        (letter,) = harness.letters
        assert letter.fingerprint is None
        result = call(harness.package, harness.engine.url, "dead-letters", "replay", str(letter.id), "--accept-payload")
        assert (result.code, harness.effects, harness.letters) == (0, 2, [])
