"""A key that an earlier release wrote into specs is an error whose fix gives the same inbox."""

import pytest

from tests.generator.spec.specs import findings, load_text
from tests.support.deleted_keys import without_lines

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nmigrations: none\n"
MODES = ["", "transaction: caller\n", "runtime: none\n", "runtime: copy\n"]
METADATA = "metadata: shop.db:Base.metadata"


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize(
    ("written", "remaining"),
    [
        ("on_lock_timeout: raise  # a comment\n", ""),
        ("onLockTimeout: Raise\n", ""),
        ("on_lock_timeout:\n", ""),
        ("app: {scoped_sessions: false}\n", ""),
        ("App: {scoped-sessions: true}\n", ""),
        ("app: {scoped_sessions: false}\non_lock_timeout: raise\n", ""),
        (f"app:\n  scoped_sessions: false\n  {METADATA}\n", f"app:\n  {METADATA}\n"),
    ],
)
def test_deleting_the_reported_lines_is_enough(tmp_path, mode, written, remaining):
    spec = SPEC + mode + written
    found = findings(tmp_path, spec)
    assert {(error.code, error.fix) for error in found} == {("E201", "delete this line")}
    edited = without_lines(spec, [error.location.line for error in found])
    assert edited == SPEC + mode + remaining
    assert load_text(tmp_path, edited).name == "orders"


@pytest.mark.parametrize(
    ("spec", "fix"),
    [
        (f"{SPEC}app:\n  scoped_sessions: false\n", "delete `app`, which has no other key"),
        (
            f"{SPEC}app: {{{METADATA}, scoped_sessions: false}}\n",
            "delete `scoped_sessions` and its value, and keep the other keys",
        ),
        (f"{SPEC}on_lock_timeout:\n  raise\n", "delete `on_lock_timeout` and its value, and keep the other keys"),
        (
            '{"inbox": "orders", "dialects": ["sqlite"], "consumers": ["credit"], "on_lock_timeout": "raise"}',
            "delete `on_lock_timeout` and its value, and keep the other keys",
        ),
    ],
)
def test_the_fix_neither_loses_a_setting_nor_leaves_half_of_one(tmp_path, spec, fix):
    assert [(error.code, error.fix) for error in findings(tmp_path, spec)] == [("E201", fix)]


@pytest.mark.parametrize("mode", MODES)
@pytest.mark.parametrize("value", ["return", "Return"])
def test_a_caller_that_got_an_outcome_is_told_to_redeliver(tmp_path, mode, value):
    (found,) = findings(tmp_path, f"{SPEC}{mode}on_lock_timeout: {value}\n")
    assert "loses the message" in found.why
    assert found.fix.startswith("delete this line; `consume_*` raises after a lock timeout")
    assert "has the message redelivered" in found.fix


def test_a_consumer_may_have_such_a_name(tmp_path):
    inbox = load_text(tmp_path, SPEC.replace("[credit]", "{on_lock_timeout: {}, scoped_sessions: {}}"))
    assert [consumer.name for consumer in inbox.consumers] == ["on_lock_timeout", "scoped_sessions"]
