"""With `key: nats` or `key: redis`, a message is identified by its position in the stream."""

import pytest

from tests.brokers.conversions.clients import SOURCE, Nats, Redis

POSITION = {"stream": SOURCE, "stream_sequence": "7", "stored_at": "7", "entry_id": "7-0"}


@pytest.fixture(params=[Nats, Redis])
def client(request):
    return request.param(key=request.param.kind)


def key_at(client, position, headers):
    return client.key_of(client.read(client.stored(position, headers)))


def test_only_a_dead_letter_of_this_stream_overrides_its_position(client):
    from_another_stream = POSITION | {"stream": "upstream", "x-inbox-reason": "failed"}
    assert key_at(client, 1, {}) != key_at(client, 2, {})
    for headers in (POSITION, from_another_stream):
        assert key_at(client, 1, headers) == key_at(client, 1, {})


def test_replayed_dead_letter_keeps_its_original_position(client):
    for position in (1, 2):
        headers = client.dead_letter_headers(client.stored(position, POSITION))
        assert key_at(client, 9, headers) == key_at(client, position, {})
