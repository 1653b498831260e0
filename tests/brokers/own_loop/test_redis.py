"""The Redis loop, on a stream that has no consumer group yet."""

import pytest

from tests.brokers.own_loop.harness import event, trial

pytest.importorskip("faststream")

LOOP = "on_faststream_redis"


class Stream:
    def __init__(self, client, name, url):
        self.settings = {"BROKER_URL": f"{url}?client_name={name}", "SOURCE": name, "TIMEOUT_SECONDS": "1"}
        self._client = client
        self._name = name
        self._last_id = None

    def publish(self, body, copy=0):
        self._last_id = self._client.xadd(self._name, {"__data__": body})

    def is_ready(self, instances):
        # An idle instance has one connection that is blocked in XREADGROUP.
        blocked = [client["name"] for client in self._client.client_list() if "b" in client["flags"]]
        return blocked.count(self._name) == instances

    def is_drained(self):
        groups = self._client.xinfo_groups(self._name)
        return [(group["last-delivered-id"], group["pending"]) for group in groups] == [(self._last_id, 0)]


@pytest.fixture
def stream():
    pytest.importorskip("redis")
    from tests.brokers.transport.redis import place  # which imports redis

    with place() as created:
        created.client.delete(created.name)  # The loop must create the stream and its group.
        yield Stream(created.client, created.name, created.url)


def test_every_message_takes_effect_once(stream, own_loop):
    trial(own_loop(LOOP, stream))


def test_entries_from_before_the_group_existed_are_processed(stream, own_loop):
    stream.publish(event(1))
    service = own_loop(LOOP, stream)
    service.start()
    service.expect_once([1])
