"""A dead letter's key still finds its marker after the spec has changed."""

import json
from dataclasses import replace

import pytest

from inboxgen.runtime.dead_letters.keys import identify
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(300)}
fallback: kafka
consumers: [credit]
broker: {kind: kafka, epoch: "1"}
dead_letters: {max_failures: 3}
"""


@pytest.fixture
def key():
    package = generated(SPEC)
    return package.MessageKey(message_id="", coordinates=package.KafkaCoordinates(topic="t", partition=0, offset=5))


@pytest.fixture
def later_keys():
    """Provide the stored form of the keys after the epoch has changed."""
    return letters_of(SPEC.replace('epoch: "1"', 'epoch: "2"')).keys


def letters_of(spec):
    return generated(spec).dead_letters.LETTERS


def test_a_letter_keeps_its_epoch(key, later_keys):
    letter = letters_of(SPEC).build("credit", key, b"", {})
    row = {column.name: value for column, value in letter.content.items()}
    assert later_keys.stored_key(row).columns() == {"message_id": "kafka:1/t/0/5"}


def test_the_epoch_of_an_earlier_release_is_recovered_but_never_guessed(key, later_keys):
    row = {
        "consumer": "credit",
        "identity": identify("credit", key.columns()),
        "key_columns": None,
        "message_key": json.dumps(letters_of(SPEC).keys.to_json(key)),
    }
    assert later_keys.stored_key(row) is None
    assert replace(later_keys, former_epochs=("1",)).stored_key(row).columns() == key.columns()


def test_a_key_field_can_be_named_stored_id():
    keys = letters_of(SPEC.replace("message_id", "stored_id")).keys
    parts = {"stored_id": "kafka:0/t/0/5", "coordinates": {"topic": "t", "partition": 0, "offset": 5}}
    assert keys.from_json(parts).columns() == {"stored_id": "kafka:0/t/0/5"}
