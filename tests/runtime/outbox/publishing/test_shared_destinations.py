"""A receiver without `producer.type` does not take one published message for another."""

import json
from importlib import import_module
from uuid import uuid4

import pytest

from tests.runtime.decoding.support import KAFKA, Package
from tests.support.command_line import caller
from tests.support.generated import Change, package_sources

SENDER = """
inbox: shop
dialects: [sqlite]
consumers: [unused]
messages: {Paid: {cents: int}, Refunded: {cents: int}, Settled: {cents: int}}
outbox: {broker: own, publishes: {Paid: {to: payments}, Refunded: {to: payments}, Settled: {to: settlements}}}
"""
PLAIN = "consumers: {credit: {handles: Paid}}"
EVERY_TYPE = "producer: {type: header.type}\nconsumers: {credit: {handles: {'*': Paid}}}"
HANDLER = """
received = []

def handle(session, message):
    received.append(message.cents)
"""


def receiver(lines):
    spec = f"{KAFKA}dead_letters: true\nmessages: {{Paid: {{cents: int}}}}\n{lines}"
    package = Package(spec, changes=(Change("handlers/credit", package_sources(spec)["handlers/credit.py"], HANDLER),))
    credits_of(package).clear()
    return package


def credits_of(package):
    return getattr(package, "handlers.credit").received


def published(name, cents, headers=None):
    """Return the body and headers of a message. A client may deliver a header as bytes."""
    sender = Package(SENDER)
    message = getattr(sender.messages, name)(cents=cents)
    row = sender.core("outbox.writing").build_row(sender.outbox.OUTBOX, message, uuid4(), headers)
    sent = json.loads(row["headers"] or "{}") | {"type": row["type"]}
    return row["payload"].encode(), {"message_id": row["id"]} | {key: text.encode() for key, text in sent.items()}


def deliver(package, folder, *messages):
    with package.sessions(folder) as sessions:
        for message in messages:
            package.handle(sessions, "credit", package.delivery(*message))


def test_another_message_stays_a_dead_letter_until_the_spec_accepts_its_type(tmp_path, monkeypatch, capsys):
    def replay(package):
        url = f"sqlite:///{tmp_path}/inbox.db"
        return caller(monkeypatch, capsys)(import_module(package.name), url, "dead-letters", "replay", "--all")

    plain = receiver(PLAIN)
    deliver(plain, tmp_path, published("Refunded", 3), published("Paid", 5))
    assert (replay(plain).code, credits_of(plain)) == (1, [5])
    assert "published as Refunded, not as Paid" in str(plain.error("read_paid", *published("Refunded", 3)))

    merging = receiver(EVERY_TYPE)
    assert (replay(merging).code, credits_of(merging)) == (0, [3])


def test_a_receiver_can_rename_the_only_message_of_a_destination(tmp_path):
    plain = receiver(PLAIN)
    deliver(plain, tmp_path, published("Settled", 7))
    assert credits_of(plain) == [7]


def test_the_application_cannot_set_the_header():
    with pytest.raises(ValueError, match="'Inbox-Type' is reserved"):
        published("Settled", 7, {"Inbox-Type": "Paid"})
