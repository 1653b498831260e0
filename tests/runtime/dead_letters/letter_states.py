"""Bring a dead letter into a state: dead, mismatched, old, or changed during its replay."""

from datetime import timedelta
from importlib import import_module

from sqlalchemy import update

from tests.runtime.dead_letters.harness import Harness, fail

FINGERPRINT = ", fingerprint: [account, amount]"


def kill(harness: Harness, consumer: str = "credit") -> str:
    """Fail the message until it is dead-lettered, and return the dead letter's id."""
    while harness.deliver(consumer, fail) != "dead":
        pass
    return str(harness.letters[0].id)


def overtake_replay(monkeypatch, package, action):
    """Run `action` once, after a replay has read the state of its dead letter and before it changes anything."""
    module = import_module(f"{package.__name__}._core.dead_letters.commands.replay_sync")
    check = module.check_replayable

    def check_and_act(*arguments):
        monkeypatch.setattr(module, "check_replayable", check)
        action()
        return check(*arguments)

    monkeypatch.setattr(module, "check_replayable", check_and_act)


def store_mismatch(harness):
    assert harness.deliver() == "PROCESSED"
    harness.amount = 2
    harness.body = harness.body.replace(b"1", b"2")
    assert harness.deliver() == "dead"
    return str(harness.letters[0].id)


def change_row(harness, letter, **values):
    with harness.engine.begin() as connection:
        connection.execute(update(type(letter)).filter_by(id=letter.id).values(values))


def make_old(harness):
    (letter,) = harness.letters
    change_row(harness, letter, first_at=letter.first_at - timedelta(days=2))
