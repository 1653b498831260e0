"""The snippets of `inboxgen explain dead-letters` work as printed."""

import re

from tests.runtime.dead_letters.documented_loop import PAGE, deliver
from tests.runtime.dead_letters.harness import fail
from tests.runtime.dead_letters.letter_states import kill


def test_loop_acknowledges_a_processed_message_and_its_duplicate(harness_on):
    harness = harness_on("sqlite")
    assert not deliver(harness, fail, redelivered=False)
    assert deliver(harness, harness.apply, redelivered=True)
    assert deliver(harness, harness.apply, redelivered=True)
    assert (harness.effects, harness.letters) == (1, [])


def test_loop_acknowledges_a_failing_message_once_it_is_dead(harness_on):
    harness = harness_on("sqlite")
    assert [deliver(harness, fail, redelivered=attempt > 0) for attempt in range(3)] == [False, False, True]
    assert (harness.effects, harness.letter) == (0, (3, "dead", "failed"))


def test_loop_stores_a_mismatch(harness_on):
    harness = harness_on("sqlite")
    assert deliver(harness, harness.apply, redelivered=False)
    harness.amount = 2
    assert deliver(harness, harness.apply, redelivered=False)
    assert (harness.effects, harness.letter) == (1, (1, "dead", "mismatch"))


def test_the_commands_list_show_and_replay_a_dead_letter(harness_on, call):
    harness = harness_on("sqlite")
    harness.body = b'{"account": "a", "amount": 1, "iban": "DE02"}'
    letter_id = kill(harness)
    harness.set_handler("credit", harness.apply)
    commands = re.findall(r"^python -m orders_inbox (.*)", PAGE.read_text(), re.MULTILINE)
    summary, listed, shown, replayed = (
        call(harness.package, harness.engine.url, *command.replace("17", letter_id).split()) for command in commands
    )
    assert "LookupError" in summary.out
    assert harness.id in listed.out
    assert "iban" in shown.out and "DE02" not in shown.out
    assert (replayed.code, harness.effects, harness.letters) == (0, 1, [])
