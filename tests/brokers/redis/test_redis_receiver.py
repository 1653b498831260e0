"""What the Redis receiver leaves in a stream when it returns or dead-letters entries."""

import asyncio
import re
from importlib import import_module
from urllib.parse import urlsplit

import pytest
from redis.exceptions import ResponseError

from tests.brokers.transport.redis import SPEC, URL, place
from tests.brokers.transport.work import package

GROUP = "orders-credit"


def module(name):
    # With the default idle time, only a released entry can be claimed during a test.
    return import_module(f"{package(spec=SPEC).__name__}.{name}")


@pytest.fixture
def stream():
    with place() as created:
        yield created


@pytest.fixture
def run():
    with asyncio.Runner() as runner:
        yield runner.run


@pytest.fixture
def connect(stream, run):
    """A coroutine function that returns an open receiver."""
    worker = module("worker").WORKER
    receivers = []

    async def open_receiver(url=URL, key_fields=("message_id",)):
        settings = module("_core.brokers.redis.settings").RedisSettings(
            log=worker.log, deliveries=worker.deliveries, key_fields=key_fields
        )
        subscription = module("_core.worker.protocol").Subscription(worker, "credit", stream.name, url)
        receiver = module("_core.brokers.redis.receiver").RedisReceiver(settings, subscription)
        receivers.append(receiver)
        await receiver.open()
        return receiver

    yield open_receiver
    for receiver in receivers:
        run(receiver.close())


@pytest.mark.parametrize(("owner", "counter", "is_suspect"), [("waiting", 2, False), ("worker", 3, True)])
def test_release_keeps_the_failure_count(stream, run, connect, owner, counter, is_suspect):
    stream.send({"id": "m"})
    ((entry_id, _),) = stream.client.xrange(stream.name)
    stream.client.xreadgroup(GROUP, owner, {stream.name: ">"})
    stream.client.xclaim(stream.name, GROUP, owner, 0, [entry_id], idle=3_600_000, retrycount=counter)
    for _ in range(3):
        receiver = run(connect())
        (message,) = run(receiver.receive(1, 0))
        assert (message.delivery.lost, message.is_suspect) == (2, is_suspect)
        run(receiver.release([message]))


def test_server_without_xinfo_is_usable(stream, run, connect, monkeypatch):
    monkeypatch.setattr("redis.asyncio.Redis.xinfo_stream", lambda client, name: client.execute_command("NO-XINFO"))
    stream.send({"id": "m"})
    assert len(run(run(connect()).receive(1, 0))) == 1


def test_released_new_entries_are_available_at_once(stream, run, connect):
    for name in "ab":
        stream.send({"id": name})
    receiver = run(connect())
    run(receiver.release(run(receiver.receive(2, 0))))
    messages = run(run(connect()).receive(2, 0))
    assert [message.delivery.headers["message_id"] for message in messages] == ["a", "b"]
    assert not any(message.is_suspect or message.delivery.lost for message in messages)


def test_entry_that_is_trimmed_before_its_release_is_dead_lettered(stream, run, connect):
    for name in ("trimmed", "kept"):
        stream.send({"id": name})
    receiver = run(connect())
    messages = run(receiver.receive(2, 0))
    stream.client.xtrim(stream.name, 1, approximate=False)
    run(receiver.release(messages))
    assert stream.dead() == ["trimmed"]


def test_without_xrange_a_trimmed_entry_is_only_logged(stream, run, connect, caplog):
    stream.send({"id": "m"})
    stream.client.execute_command("ACL SETUSER", stream.name, "on", ">secret", f"~{stream.name}*", "+@all", "-xrange")
    try:
        address = urlsplit(URL)
        netloc = f"{stream.name}:secret@{address.netloc.rpartition('@')[2]}"
        receiver = run(connect(address._replace(netloc=netloc).geturl()))
        messages = run(receiver.receive(1, 0))
        stream.client.xtrim(stream.name, 0, approximate=False)
        run(receiver.release(messages))
    finally:
        stream.client.acl_deluser(stream.name)
    assert "was trimmed, or claimed by another worker" in caplog.text
    assert stream.dead() == []


def test_deleted_group_is_not_a_mere_rejection(stream, run, connect):
    """The worker has to reconnect, which creates the group again."""
    stream.send({"id": "m"})
    receiver = run(connect())
    messages = run(receiver.receive(1, 0))
    stream.client.xgroup_destroy(stream.name, GROUP)
    with pytest.raises(ResponseError, match="NOGROUP"):
        run(receiver.release(messages))


def test_workers_can_create_the_group_at_the_same_time(stream, run, connect):
    async def connect_several():
        await asyncio.gather(*(connect() for _ in range(5)))

    stream.send({"id": "m"})
    stream.client.xgroup_destroy(stream.name, GROUP)
    run(connect_several())
    assert stream.count() == 1


def test_dead_letter_has_its_position_and_keeps_the_producers_fields(stream, run, connect):
    entry_id = stream.client.xadd(stream.name, {"stream": "video"}).decode()
    receiver = run(connect(key_fields=("stream", "entry_id")))
    (message,) = run(receiver.receive(1, 0))
    decisions = module("_core.deliveries.decisions")
    run(receiver.dead_letter(message, decisions.Decision(decisions.Action.DEAD_LETTER, 0, {"x-inbox-reason": "bad"})))
    ((fields, _),) = stream.take()
    assert fields == {
        "stream": "video",
        "x-inbox-reason": "bad",
        "x-inbox-stream": stream.name,
        "x-inbox-entry-id": entry_id,
    }


@pytest.fixture
def read(run, monkeypatch, caplog):
    """A function that reads some entries, and returns the numbers of the losses that this has logged."""
    monkeypatch.setattr(module("_core.brokers.redis.receiver"), "_TRIM_CHECK_SECONDS", 0)

    def read_entries(receiver, count=100):
        caplog.clear()
        run(receiver.receive(count, 0))
        return [int(number) for number in re.findall(r"(\d+) entries were trimmed before", caplog.text)]

    return read_entries


def add_entries(stream, count, keep=10):
    for _ in range(count):
        stream.client.xadd(stream.name, {"id": "m"}, maxlen=keep, approximate=False)


def test_each_loss_is_reported_once_while_the_worker_runs(stream, run, connect, read):
    receiver = run(connect())
    add_entries(stream, 1)
    assert read(receiver) == []
    for lost in (20, 5):
        add_entries(stream, 10 + lost)
        assert [read(receiver, 4) for _ in range(4)] == [[lost], [], [], []]
        add_entries(stream, 10)
        assert [read(receiver), read(receiver)] == [[], []]


@pytest.mark.parametrize("history", [0, 25])
def test_loss_before_the_first_read_excludes_what_preceded_the_group(stream, run, connect, read, history):
    stream.client.xgroup_destroy(stream.name, GROUP)
    add_entries(stream, history)
    run(connect())
    add_entries(stream, 3 if history else 13)
    assert read(run(connect())) == [3]


def test_removing_entries_that_were_read_is_no_loss(stream, run, connect, read):
    receiver = run(connect())
    for _ in range(3):
        add_entries(stream, 8)
        assert read(receiver) == []
        stream.client.xdel(stream.name, stream.client.xrevrange(stream.name, count=1)[0][0])
        assert read(receiver) == []
    stream.client.xtrim(stream.name, 0, approximate=False)
    assert read(receiver) == []


def test_group_is_created_without_xinfo(stream, run, connect, monkeypatch):
    monkeypatch.setattr("redis.asyncio.Redis.xinfo_stream", lambda client, name: client.execute_command("NO-XINFO"))
    stream.client.xgroup_destroy(stream.name, GROUP)
    stream.send({"id": "m"})
    assert len(run(run(connect()).receive(1, 0))) == 1
