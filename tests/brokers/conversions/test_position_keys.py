"""With `key: kafka`, `key: nats` or `key: redis`, a message is identified by its position."""

import pytest

from tests.brokers.conversions.clients import SOURCE, Kafka, Nats, Redis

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


@pytest.mark.parametrize(
    "spec", [{"key": "kafka"}, {"key": {"message_id": "string(300)"}, "fallback": "kafka"}], ids=["key", "fallback"]
)
def test_forwarded_headers_do_not_override_a_kafka_position(spec):
    client = Kafka(**spec)

    def key_at_offset(offset, headers):
        return client.key_of(client.receive(None, headers, offset=offset))

    assert key_at_offset(1, {}) != key_at_offset(2, {})
    for place in ("upstream/0/0", SOURCE):
        assert key_at_offset(1, {"partition": "0", "offset": "9", "x-inbox-place": place}) == key_at_offset(1, {})
