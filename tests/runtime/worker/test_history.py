"""The worker's memory of returned messages is bounded. Without an entry, the broker's count applies."""

import pytest

from inboxgen.runtime.decoding.delivery import Delivery
from inboxgen.runtime.decoding.envelope import Envelope
from inboxgen.runtime.worker.history import History
from inboxgen.runtime.worker.protocol import Message

NAMES = ("oldest", "older", "newest")


@pytest.fixture
def history(monkeypatch):
    monkeypatch.setattr("inboxgen.runtime.worker.history._MAX_ENTRIES", len(NAMES) - 1)
    return History(())


def delivered(name, lost):
    envelope = Envelope(b"", group=name, delivery_count=lost + 1)
    return Message(Delivery.of(envelope, {}, lost), None, is_suspect=lost > 0, id=name)


def test_the_oldest_message_is_forgotten(history):
    for name in NAMES:
        history.remember(delivered(name, lost=0))
    redelivered = [delivered(name, lost=1) for name in NAMES]
    for message in redelivered:
        history.restore(message)
    assert [message.is_suspect for message in redelivered] == [True, False, False]


def test_the_oldest_group_is_forgotten(history):
    for name in NAMES:
        history.discount_waiting(delivered(name, lost=3))
    followers = [delivered(name, lost=3) for name in NAMES]
    for message in reversed(followers):
        history.discount_waiting(message)
    assert [message.delivery.lost for message in followers] == [3, 1, 1]
