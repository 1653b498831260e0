"""Both clients on RabbitMQ 3 and 4: startup checks, topology, prefetching and copies."""

import asyncio
import inspect
import json
import logging
import shlex
import socket
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import partial
from hashlib import sha256
from importlib import import_module
from itertools import pairwise
from operator import methodcaller
from random import Random
from unittest.mock import Mock
from urllib.parse import unquote, urlsplit

import pytest

from inboxgen.runtime.brokers.rabbitmq.pika_internals import read_handshake
from inboxgen.runtime.deliveries.decisions import Unusable
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq import Queue, queue
from tests.brokers.transport.rabbitmq_node import private_node
from tests.brokers.transport.servers import server_url
from tests.brokers.transport.workers import wait_until
from tests.support.generated import Change, generated
from tests.support.printed import printed_command

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers: [credit]
api: %s
broker:
  kind: rabbitmq
  client: %s
  time_to_live: 1h
  lock_duration: 30m
  max_deliveries: 10
  dead_letter_replay: 1d
  publisher_retry: 1h
"""
CHANGES = (
    Change("_core/brokers/rabbitmq/queues", "(1, 5, 30, 300)", "(1,)"),  # creating quorum queues is slow
    Change("_core/brokers/rabbitmq/queues", "1000 * seconds", "10 * seconds"),
)
CLASSIC = {"x-queue-type": "classic"}
version_4_only = pytest.mark.parametrize("server", ["rabbitmq4"])


class Harness(ExitStack):
    """Calls a sync or async receiver directly."""

    def __init__(self, package, server, io):
        super().__init__()
        self._io = io
        self.url = server_url(server)
        self.is_version_4 = server == "rabbitmq4"
        self.package = package.__name__
        self._decisions = import_module(f"{self.package}._core.deliveries.decisions")
        self._runner = self.enter_context(asyncio.Runner())

    def run(self, result):
        return self._runner.run(result) if inspect.iscoroutine(result) else result

    def module(self, name):
        return import_module(f"{self.package}._core.brokers.rabbitmq.{name}_{self._io}")

    def queue(self, arguments=None):
        return self.enter_context(queue(self.url, **(arguments or {})))

    def open(self, name, url=None, batch_size=None, **options):
        transport = import_module(f"{self.package}.transport")
        protocol = import_module(f"{self.package}._core.worker.protocol")
        worker = transport.WORKER
        if batch_size:
            deliveries = replace(worker.deliveries, batch_consumers=("credit",), max_batch_size=batch_size)
            worker = replace(worker, deliveries=deliveries)
        receiver = transport.new_receiver(protocol.Subscription(worker, "credit", name, url or self.url, **options))
        self.callback(lambda: self.run(receiver.close()))
        self.run(receiver.open())
        return receiver

    def startup_error(self, name, url=None, **options):
        with pytest.raises(self._decisions.Unusable) as raised:
            self.open(name, url, **options)
        return str(raised.value)

    def receive(self, receiver, count=1):
        messages = []

        def has_enough():
            messages.extend(self.run(receiver.receive(count, 0.1)))
            return len(messages) >= count

        wait_until(has_enough, "the deliveries")
        return messages

    def decision(self, **headers):
        headers = {f"x-inbox-{name}": value for name, value in {"reason": "failed", **headers}.items()}
        return self._decisions.Decision(self._decisions.Action.RETRY, 0, headers)


@pytest.fixture(params=["rabbitmq", "rabbitmq4"])
def server(request):
    return request.param


@pytest.fixture(params=[("sync", "pika"), ("async", "faststream")], ids=["pika", "aio-pika"])
def rabbit(request, server):
    is_async = request.param[0] == "async"
    if is_async:
        pytest.importorskip("aio_pika")
    io = request.param[0]
    publisher = f"_core/brokers/rabbitmq/publisher_{io}"
    changes = (*CHANGES, Change(publisher, "_CONFIRM_SECONDS = 3", "_CONFIRM_SECONDS = 60"))
    with Harness(generated(SPEC % request.param, changes=changes), server, io) as harness:
        yield harness


def take(target, suffix, count):
    taken = []
    wait_until(lambda: taken.extend(target.take(suffix)) or len(taken) >= count, "the messages")
    return taken


def requeue(target, suffix, times):
    """Fetch a message and return it, as a script that inspects the queue does."""
    for _ in range(times):
        with closing(target.connection.channel()) as channel:
            wait_until(lambda: channel.basic_get(target.name + suffix)[0], "the message")


def policies(caplog):
    commands = [shlex.split(text.partition("rabbitmqctl")[2]) for text in caplog.messages if "rabbitmqctl" in text]
    return {words[-3].removeprefix("inbox-"): json.loads(words[-1]) for words in commands}


@version_4_only
def test_connection_errors_name_the_cause(rabbit):
    assert "amqp://" in rabbit.startup_error("q", "localhost")
    assert "at most 65535" in rabbit.startup_error("q", prefetch=65536)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        refused = rabbit.startup_error("q", f"amqp://guest:secret@{address}/")
    assert refused.startswith(f"cannot connect to RabbitMQ at {address}")
    assert "refused" in refused or "Connect call failed" in refused
    denied = rabbit.startup_error("q", rabbit.url.replace("guest:guest", "guest:secret"))
    assert "Login was refused" in denied
    assert "secret" not in denied + refused


def test_unsuitable_queues_are_rejected(rabbit):
    target = rabbit.queue(CLASSIC)
    assert "pass --declare" in rabbit.startup_error(f"{target.name}.misspelled")
    assert "cannot be created: ACCESS_REFUSED" in rabbit.startup_error("amq.reserved", declare=True)
    channel = target.connection.channel()
    cases = [({"durable": True, "auto_delete": True}, "auto-delete"), ({"exclusive": True}, "RESOURCE_LOCKED")]
    server_version, _ = read_handshake(target.connection)
    if tuple(map(int, server_version.split(".")[:2])) < (4, 3):  # Later versions forbid such a queue.
        cases.append(({}, "is not durable"))
    for options, problem in cases:
        channel.queue_delete(target.name)
        channel.queue_declare(target.name, **options)
        assert problem in rabbit.startup_error(target.name)


@version_4_only
def test_destinations_that_the_user_may_not_see_are_used(rabbit, monkeypatch):
    """From RabbitMQ 4.2.6, even a passive declaration needs a permission on the queue."""
    target = rabbit.queue()
    client = type(rabbit.open(target.name)._client)
    declare = client.declare
    refused = []

    def refuse(self, name, arguments=None, *, passive=False):
        if name == target.name and passive:
            return declare(self, name, passive=True)
        refused.append(name)
        return declare(self, "amq.reserved")  # ACCESS_REFUSED

    monkeypatch.setattr(client, "declare", refuse)
    assert "ACCESS_REFUSED" in rabbit.startup_error(f"{target.name}.forbidden")
    receiver = rabbit.open(target.name)
    # The periodic check must not ask again, because the server logs each refusal as an error.
    refused.clear()
    rabbit.run(receiver.check_destinations())
    assert refused == []

    target.send({"id": "m"})
    (message,) = rabbit.receive(receiver)
    channel = target.connection.channel()
    channel.queue_delete(f"{target.name}.dead")
    with pytest.raises(rabbit.module("receiver").Rejected, match=f"queue {target.name}.dead: it does not exist"):
        rabbit.run(receiver.dead_letter(message, rabbit.decision()))

    rabbit.run(receiver.close())
    receiver = rabbit.open(target.name)
    (message,) = rabbit.receive(receiver)
    channel.queue_declare(f"{target.name}.dead", durable=True)
    rabbit.run(receiver.dead_letter(message, rabbit.decision()))
    assert take(target, ".dead", 1)[0][0].message_id == "m"


def test_declared_queues_never_drop_a_message(rabbit, caplog):
    target = rabbit.queue(CLASSIC)
    target.delete()
    assert "pass --declare" in rabbit.startup_error(target.name)
    assert rabbit.open(target.name, declare=True).prefetch == 50
    assert not policies(caplog)
    target.send({"id": "m"})
    requeue(target, "", 21)
    requeue(target, ".dead", 22)
    assert take(target, ".dead", 1)[0][0].message_id == "m"


def test_prefetch_is_raised_only_where_it_is_safe(rabbit, caplog):
    target = rabbit.queue(CLASSIC)
    channel = target.connection.channel()
    route = {"x-dead-letter-exchange": "failed"}
    for arguments, expected in [
        ({}, 1),
        (CLASSIC | {"x-max-priority": 3}, 100),
        (route | {"x-max-length": 1000, "x-dead-letter-routing-key": "7"}, 100),
        (route | {"x-single-active-consumer": True}, 1),
        (route | {"x-delivery-limit": 3}, 1),
        ({"x-delivery-limit": -1}, 100 if rabbit.is_version_4 else 1),
    ]:
        channel.queue_delete(target.name)
        channel.queue_declare(target.name, durable=True, arguments={"x-queue-type": "quorum"} | arguments)
        assert rabbit.open(target.name, batch_size=100).prefetch == expected, arguments
    assert "has x-delivery-limit 3, so RabbitMQ may remove a message" in caplog.text
    warning = "has x-delivery-limit -1, so RabbitMQ 3 removes a message after one crash or lost connection"
    assert (warning in caplog.text) == (not rabbit.is_version_4)
    assert rabbit.open(target.name, prefetch=7).prefetch == 7


def test_queues_and_retries_of_a_released_worker_are_kept(rabbit, caplog):
    pika = import_module("pika")
    target = rabbit.queue()
    channel = target.connection.channel()
    quorum = {"x-queue-type": "quorum"}
    route = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": target.name, "x-message-ttl": 1000}
    route |= {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
    for suffix, arguments in {".dead": quorum, ".wait-1s": quorum | route}.items():
        channel.queue_declare(target.name + suffix, durable=True, arguments=arguments)
        properties = pika.BasicProperties(message_id="m", headers={"x-inbox-failures": 2})
        channel.basic_publish("", target.name + suffix, b"{}", properties)
    (retry,) = rabbit.receive(rabbit.open(target.name, declare=True))
    assert retry.delivery.headers["x-inbox-failures"] == 2
    assert len(take(target, ".dead", 1)) == 1
    printed = policies(caplog)
    assert printed.pop(target.name)["dead-letter-routing-key"] == f"{target.name}.dead"
    assert printed == ({f"{target.name}.dead": {"delivery-limit": -1}} if rabbit.is_version_4 else {})
    assert "inequivalent" not in caplog.text


def test_longer_time_to_live_is_reported(rabbit, caplog):
    target = rabbit.queue(CLASSIC | {"x-message-ttl": 7_200_000})
    rabbit.open(target.name)
    assert policies(caplog) == {target.name: {"message-ttl": 3_600_000}}


@version_4_only
@pytest.mark.parametrize("rabbit", [("sync", "pika")], ids=["pika"], indirect=True)
def test_the_printed_policies_keep_a_message(rabbit, caplog):
    node = private_node(4)
    rabbit.url = node.url
    target = rabbit.queue({"x-message-ttl": 7_200_000})
    target.connection.channel().queue_declare(f"{target.name}.dead", durable=True, arguments={"x-queue-type": "quorum"})
    rabbit.run(rabbit.open(target.name).close())
    commands = [printed_command(text, "rabbitmqctl") for text in caplog.messages if "rabbitmqctl" in text]
    keep_dead_letters, shorten_time_to_live, add_route = commands
    assert shorten_time_to_live == add_route  # A queue has only one policy.
    assert policies(caplog)[target.name]["message-ttl"] == 3_600_000
    for command in (keep_dead_letters, add_route):
        node.shell(command.replace("VHOST", "/"))
    target.send({"id": "m"})
    requeue(target, "", 21)
    requeue(target, ".dead", 22)
    assert take(target, ".dead", 1)[0][0].message_id == "m"


@pytest.mark.combine("rabbit", "server")
def test_copies_keep_the_content_but_not_foreign_metadata(rabbit):
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    kept = {"type": "credit", "timestamp": 1_700_000_000_000_000, "correlation_id": b"\xff\xfe"}
    headers = {"tenant": "a", b"\xff": {"values": [0.1, b"\xfe", None]}}
    death = {"queue": target.name, "reason": "expired", "count": 1, "exchange": "", "routing-keys": ["x"]}
    foreign = {"x-death": [death], "CC": ["other"], "x-delivery-count": 99, "x-inbox-failures": 99}
    target.send(b"body", "m", headers=headers | foreign, user_id="guest", expiration="600000", **kept)
    (first,) = rabbit.receive(receiver)
    assert first.delivery.envelope.delivery_count == 1
    assert first.delivery.envelope.properties.items() >= kept.items()
    assert "x-inbox-failures" not in first.delivery.headers
    rabbit.run(receiver.retry(first, rabbit.decision(failures=1)))
    (second,) = rabbit.receive(receiver)
    assert second.delivery.headers["x-inbox-failures"] == 1
    rabbit.run(receiver.dead_letter(second, rabbit.decision()))
    ((properties, body),) = take(target, ".dead", 1)
    assert (body, properties.message_id, properties.expiration, properties.user_id) == (b"body", "m", None, None)
    assert {name: getattr(properties, name) for name in kept} == kept
    assert {name: properties.headers[name] for name in headers} == headers
    assert "CC" not in properties.headers


@pytest.mark.parametrize(
    ("server", "action", "suffix", "destination"),
    [
        ("rabbitmq4", "dead_letter", ".dead", ".dead"),
        ("rabbitmq4", "retry", ".wait-1s", ""),
        ("rabbitmq", "retry", ".wait-1s", ""),  # It is slow, and both actions notice the loss in the same way.
    ],
)
@pytest.mark.combine("server", "action", "rabbit")
def test_copy_is_stored_although_its_queue_was_deleted(rabbit, caplog, action, suffix, destination):
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)

    def move(message_id):
        target.send(b"{}", message_id)
        (message,) = rabbit.receive(receiver)
        rabbit.run(receiver.stop_receiving())
        rabbit.run(getattr(receiver, action)(message, rabbit.decision()))
        assert len(take(target, destination, 1)) == 1

    move("first")
    # aio-pika matches a returned message to its publish by the id.
    cases = [("copy", None), ("copy", b"\xff"), ("check", "m"), ("reconnect", "m")]
    for losses, (noticed_by, message_id) in enumerate(cases, 1):
        target.connection.channel().queue_delete(target.name + suffix)
        if noticed_by == "check":
            rabbit.run(receiver.check_destinations())
        elif noticed_by == "reconnect":
            rabbit.open(target.name)
        move(message_id)
        assert caplog.text.count(f"queue {target.name}{suffix} was deleted") == losses


@version_4_only
@pytest.mark.parametrize("argument", ["x-expires", "x-message-ttl"])
def test_expiring_dead_letter_queue_is_rejected(rabbit, argument):
    target = rabbit.queue(CLASSIC)
    target.connection.channel().queue_declare(f"{target.name}.dead", durable=True, arguments={argument: 60_000})
    assert f"queue {target.name}.dead has {argument}" in rabbit.startup_error(target.name)


def test_routing_key_survives_retries_and_replays(rabbit):
    target = rabbit.queue({"x-delivery-limit": 1, "x-dead-letter-exchange": "amq.topic"})
    receiver = rabbit.open(target.name)
    routing_key = f"{target.name}.paid"
    channel = target.connection.channel()
    channel.queue_bind(target.name, "amq.direct", routing_key)
    channel.queue_bind(f"{target.name}.dead", "amq.topic", routing_key)

    def replay():
        ((properties, body),) = take(target, ".dead", 1)
        channel.basic_publish("", target.name, body, properties)

    def receive(expected):
        (message,) = rabbit.receive(receiver)
        assert message.delivery.envelope.origin.source == expected
        assert message.delivery.envelope.properties["routing_key"] == expected
        return message

    channel.basic_publish("amq.direct", routing_key, b"{}")
    requeue(target, "", 2)
    replay()
    rabbit.run(receiver.retry(receive(routing_key), rabbit.decision()))
    rabbit.run(receiver.dead_letter(receive(routing_key), rabbit.decision()))
    replay()
    rabbit.run(receiver.acknowledge([receive(routing_key)]))
    target.send({"id": "forwarded"}, headers={"x-inbox-queue": "upstream", "x-inbox-routing-key": "other"})
    receive(target.name)


def test_retry_keeps_the_id_from_either_source(rabbit):
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    for in_property, in_header in [(None, "a"), ("b", None), (None, None)]:
        target.send(b"{}", in_property, headers={"message_id": in_header})
        (first,) = rabbit.receive(receiver)
        rabbit.run(receiver.retry(first, rabbit.decision()))
        (second,) = rabbit.receive(receiver)
        assert second.delivery.headers["message_id"] == (in_property or in_header)
        rabbit.run(receiver.acknowledge([second]))


@pytest.mark.combine("rabbit", "server")
def test_message_without_room_for_counters_is_dead_lettered(rabbit):
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    target.send(b"{}", "m", headers={"padding": "x" * 130_900})
    (message,) = rabbit.receive(receiver)
    rabbit.run(receiver.retry(message, rabbit.decision(reason="y" * 500)))
    assert len(take(target, ".dead", 1)[0][0].headers["padding"]) == 130_900


def test_idle_consumer_lowers_its_prefetch_count(rabbit):
    receiver = rabbit.open(rabbit.queue().name, prefetch=16)
    for limit in (16, 1, 1):
        assert rabbit.run(receiver.receive(limit, 0)) == []
    assert receiver._consumer.window == 1


@version_4_only
@pytest.mark.parametrize("seed", range(3))
def test_no_schedule_lowers_the_prefetch_count_while_messages_are_held(rabbit, seed):
    """Before RabbitMQ 4.3, a node's crash strands the unacknowledged messages of a canceled consumer."""
    random, target = Random(seed), rabbit.queue()
    receiver = rabbit.open(target.name, prefetch=64)
    sent, held, acknowledged = [], [], []

    def acknowledge():
        rabbit.run(receiver.acknowledge(held))
        acknowledged.extend(message.delivery.headers["message_id"] for message in held)
        held.clear()

    for _ in range(60):
        for _ in range(random.choice([0, 0, 0, 1, 5])):
            sent.append(str(len(sent)))
            target.send(b"{}", sent[-1])
        window, limit = receiver._consumer.window, random.choice([1, 4, 16, 64])
        messages = rabbit.run(receiver.receive(limit, random.choice([0, 0.02])))
        held += messages
        if held and limit <= window and not any(message.is_suspect for message in messages):
            assert receiver._consumer.window == window
        if random.random() < 0.6:
            acknowledge()

    acknowledge()
    while len(acknowledged) < len(sent):
        held += rabbit.receive(receiver)
        acknowledge()
    assert sorted(acknowledged) == sorted(sent)


def test_batched_acknowledgement_leaves_unfinished_messages(rabbit):
    target = rabbit.queue()
    for message_id in "abcdef":
        target.send(b"{}", message_id)
    receiver = rabbit.open(target.name, prefetch=5)
    messages = rabbit.receive(receiver, 5)
    rabbit.run(receiver.stop_receiving())
    rabbit.run(receiver.acknowledge([messages[0], messages[1], messages[3]]))
    rabbit.run(receiver.close())
    left = [properties for properties, _ in take(target, "", 3)]
    counts = {properties.message_id: (properties.headers or {}).get("x-delivery-count", 0) for properties in left}
    assert counts == {"c": 1, "e": 1, "f": 0}


@version_4_only
def test_release_replaces_a_foreign_delivery_count(rabbit, monkeypatch):
    """RabbitMQ 4.3 does not count a nack, and then leaves the producer's header in place."""
    target = rabbit.queue()
    target.send({"id": "m"}, headers={"x-delivery-count": 21})
    stopping = rabbit.open(target.name)
    monkeypatch.setattr(stopping._client._channel, "basic_nack", None)
    messages = rabbit.receive(stopping)
    rabbit.run(stopping.stop_receiving())
    rabbit.run(stopping.release(messages))
    (message,) = rabbit.receive(rabbit.open(target.name))
    assert (message.delivery.envelope.delivery_count, message.delivery.lost) == (2, 0)


def test_repeated_releases_neither_count_as_crashes_nor_clear_a_suspect(rabbit):
    target = rabbit.queue({"x-delivery-limit": 6})
    target.send({"id": "m"})
    requeue(target, "", 1)
    receiver = rabbit.open(target.name)
    for _ in range(12):
        (message,) = rabbit.receive(receiver)
        assert (message.delivery.lost, message.is_suspect) == (0, True)
        rabbit.run(receiver.release([message]))
    rabbit.run(receiver.retry(*rabbit.receive(receiver), rabbit.decision()))
    assert not rabbit.receive(receiver)[0].is_suspect


def test_released_message_is_no_suspect_and_keeps_its_identity(rabbit):
    target = rabbit.queue(CLASSIC)
    routing_key = f"{target.name}.paid"
    channel = target.connection.channel()
    channel.queue_bind(target.name, "amq.direct", routing_key)
    properties = import_module("pika").BasicProperties(message_id="m", headers={"tenant": "a"})
    channel.basic_publish("amq.direct", routing_key, b"{}", properties)
    receiver = rabbit.open(target.name)
    rabbit.run(receiver.release(rabbit.receive(receiver)))
    rabbit.run(receiver.retry(*rabbit.receive(receiver), rabbit.decision(failures=2, attempts=3)))
    rabbit.run(receiver.release(rabbit.receive(receiver)))
    (message,) = rabbit.receive(rabbit.open(target.name))
    assert not message.is_suspect
    assert message.delivery.envelope.properties["routing_key"] == routing_key
    expected = {"message_id": "m", "tenant": "a", "x-inbox-failures": 2, "x-inbox-attempts": 3}
    assert message.delivery.headers.items() >= expected.items()


@version_4_only
def test_released_message_without_room_for_its_origin_is_requeued(rabbit, caplog):
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    target.send(b"{}", "m", headers={"padding": "x" * 130_990})  # nearly fills a frame of 128 KiB
    rabbit.run(receiver.release(rabbit.receive(receiver)))
    assert rabbit.receive(receiver)[0].raw.redelivered
    assert "requeuing prefetched messages" not in caplog.text


@version_4_only
@pytest.mark.parametrize("reason", ["rejected", "stopping", "single"])
@pytest.mark.combine("reason", "rabbit")
def test_messages_without_a_copy_are_requeued_in_order(rabbit, caplog, reason):
    target = rabbit.queue(CLASSIC | ({"x-single-active-consumer": True} if reason == "single" else {}))
    if reason == "rejected":
        full = CLASSIC | {"x-max-length": 0, "x-overflow": "reject-publish"}
        target.connection.channel().queue_declare(f"{target.name}.wait-1s", durable=True, arguments=full)
    for message_id in "abc":
        target.send(b"{}", message_id)
    receiver = rabbit.open(target.name)
    messages = rabbit.receive(receiver, 2)
    if reason == "stopping":
        rabbit.run(receiver.stop_receiving())
    rabbit.run(receiver.release(messages))
    wait_until(lambda: target.count() == 3, "the messages to return")
    assert [properties.message_id for properties, _ in take(target, "", 3)] == ["a", "b", "c"]
    assert caplog.text.count("requeuing prefetched messages") == (reason == "rejected")


@pytest.mark.parametrize("kind", ["classic", "quorum"])
def test_crashes_are_counted_for_the_longest_queue_name(rabbit, kind):
    """RabbitMQ truncates the replies that show a queue's type, and a counter's name needs room for a hash."""
    target = rabbit.queue(CLASSIC)
    target.delete()
    target.name = target.name.ljust(245, "x")
    arguments = {"x-queue-type": kind, "x-dead-letter-exchange": "failed"}
    target.connection.channel().queue_declare(target.name, durable=True, arguments=arguments)
    target.send({"id": "m"})
    requeue(target, "", 2)
    notes = Queue(target.connection, target.name[: 255 - len(".crashes-running")])
    for crashes in range(3):
        receiver = rabbit.open(target.name, prefetch=2)
        (message,) = rabbit.receive(receiver)
        rabbit.run(receiver.record_attempt(message))
        assert (message.delivery.lost, message.has_exact_count) == (crashes, True)
        if crashes == 2:
            rabbit.run(receiver.finish_attempt(message, rabbit.decision()))
        rabbit.run(receiver.close())
        if crashes < 2:
            wait_until(partial(notes.count, ".crashes-running"), "the note to return")
    assert "at most 245 bytes" in rabbit.startup_error(target.name + "x", declare=True)


def counter_name(target, message_id):
    """Return the name under which released workers count the crashes of an empty object."""
    properties = [("delivery_mode", 2), ("message_id", message_id), ("routing_key", target.name)]
    content = ascii((target.name, ([("message_id", message_id)], properties))).encode() + b"{}"
    return f".crashes-{sha256(content).hexdigest()[:16]}"


@version_4_only
def test_running_duplicates_neither_create_nor_change_a_counter(rabbit):
    target = rabbit.queue(CLASSIC)
    channel = target.connection.channel()
    counter = counter_name(target, "m")
    rabbit.callback(channel.queue_delete, target.name + counter)
    rabbit.callback(channel.queue_delete, f"{target.name}.crashes-running")
    running = []
    for _ in range(2):
        target.send(b"{}", "m")
        receiver = rabbit.open(target.name)
        running.append((receiver, *rabbit.receive(receiver)))

    def attempt_both():
        for receiver, message in running:
            rabbit.run(receiver.record_attempt(message))
        entries = target.count(counter)
        for receiver, message in running:
            rabbit.run(receiver.finish_attempt(message, rabbit.decision()))
        return entries, [message.delivery.lost for _, message in running]

    assert attempt_both() == (0, [0, 0])
    with pytest.raises(import_module("pika.exceptions").ChannelClosedByBroker, match="NOT_FOUND"):
        target.connection.channel().queue_declare(target.name + counter, passive=True)
    channel.queue_declare(target.name + counter, durable=True, arguments=CLASSIC | {"x-expires": 86_400_000})
    channel.basic_publish("", target.name + counter, b"")
    wait_until(lambda: target.count(counter), "the crash that a released worker has counted")
    assert attempt_both() == (1, [1, 1])
    assert target.count(counter) == 1


def test_single_active_consumer_hands_over_in_order(rabbit):
    target = rabbit.queue({"x-single-active-consumer": True})
    for message_id in ("finished", "a", "b"):
        target.send(b"{}", message_id)
    leaving, waiting = rabbit.open(target.name), rabbit.open(target.name)
    rabbit.run(leaving.acknowledge(rabbit.receive(leaving)))
    unprocessed = rabbit.receive(leaving)
    assert not rabbit.run(waiting.receive(1, 0))
    rabbit.run(leaving.stop_receiving())
    rabbit.run(leaving.release(unprocessed))
    rabbit.run(leaving.close())
    assert [message.delivery.headers["message_id"] for message in rabbit.receive(waiting)] == ["a"]


def test_single_active_consumers_that_stop_do_not_use_up_the_deliveries(rabbit):
    target = rabbit.queue({"x-single-active-consumer": True})
    target.send(b"{}", "m")
    counts = [0]
    while counts == sorted(set(counts)):  # until the count stops rising
        assert len(counts) < 15
        receiver = rabbit.open(target.name)
        (message,) = rabbit.receive(receiver)
        counts.append(message.delivery.envelope.delivery_count)
        rabbit.run(receiver.stop_receiving())
        rabbit.run(receiver.release([message]))
        rabbit.run(receiver.close())
    assert counts[-1] < counts[-2]


def wait_for_buffered(rabbit, receiver, count):
    def has_buffered_all():
        rabbit.run(asyncio.sleep(0.01))
        return receiver._client._deliveries.qsize() == count

    wait_until(has_buffered_all, "the prefetched messages")


def prefetch_behind(rabbit, target, receiver, *message_ids):
    """Return a running message, once the client has buffered these others behind it."""
    target.send(b"{}", "running")
    (running,) = rabbit.run(receiver.receive(5, 60))
    for message_id in message_ids:
        target.send(b"{}", message_id)
    wait_for_buffered(rabbit, receiver, len(message_ids))
    return running


@version_4_only
def test_messages_behind_a_slow_handler_are_released(rabbit, monkeypatch):
    monkeypatch.setattr(rabbit.module("receiver"), "_SLOW_HANDLER_SECONDS", -1)
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    running = prefetch_behind(rabbit, target, receiver, "waiting")
    rabbit.run(receiver.renew([running]))
    assert [properties.message_id for properties, _ in take(target, "", 1)] == ["waiting"]


@version_4_only
def test_single_active_consumer_keeps_the_messages_behind_a_slow_handler(rabbit, monkeypatch):
    monkeypatch.setattr(rabbit.module("receiver"), "_SLOW_HANDLER_SECONDS", -1)
    target = rabbit.queue(CLASSIC | {"x-single-active-consumer": True})
    receiver = rabbit.open(target.name, prefetch=5)
    rabbit.run(receiver.renew([prefetch_behind(rabbit, target, receiver, "a", "b")]))
    kept = [(message.delivery.headers["message_id"], message.is_suspect) for message in rabbit.receive(receiver, 2)]
    assert kept == [("a", False), ("b", False)]


@version_4_only
def test_receiving_one_message_returns_the_other_prefetched_ones(rabbit, monkeypatch):
    monkeypatch.setattr(rabbit.module("receiver"), "_DELIVERY_SECONDS", 60)
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    rabbit.run(receiver.acknowledge([prefetch_behind(rabbit, target, receiver, "a", "b")]))
    received = []
    wait_until(lambda: received.extend(rabbit.run(receiver.receive_one())) or received, "a returned message")
    assert [message.delivery.headers["message_id"] for message in received] == ["a"]
    assert [properties.message_id for properties, _ in take(target, "", 1)] == ["b"]


def test_changing_the_prefetch_count_makes_no_message_a_suspect(rabbit, monkeypatch):
    """A quorum queue requeues what is on its way to a canceled consumer, as after an acknowledgement."""
    monkeypatch.setattr(rabbit.module("consumer"), "_FILL_SECONDS", 60)
    target = rabbit.queue()
    message_ids = list("abcdefghij")
    for message_id in message_ids:
        target.send(b"{}", message_id)
    receiver = rabbit.open(target.name, prefetch=16)
    messages = rabbit.receive(receiver, 4)
    rabbit.run(receiver.acknowledge(messages[:1]))
    wait_for_buffered(rabbit, receiver, 1)
    rabbit.run(receiver.acknowledge(messages[1:]))
    messages += rabbit.run(receiver.receive(16, 0))
    assert receiver._consumer.window == 0
    messages += rabbit.receive(receiver, len(message_ids) - len(messages))
    received = [(message.delivery.headers["message_id"], message.is_suspect) for message in messages]
    assert received == [(message_id, False) for message_id in message_ids]


@version_4_only
def test_prefetch_count_changes_although_few_messages_arrive(rabbit):
    target = rabbit.queue()
    receiver = rabbit.open(target.name, prefetch=16)
    assert not rabbit.run(receiver.receive(4, 0))
    target.send(b"{}", "only")
    assert len(rabbit.run(receiver.receive(16, 60))) == 1
    assert not rabbit.run(receiver.receive(16, 0))
    assert receiver._consumer.window == 16


@pytest.mark.parametrize("server", ["rabbitmq"])
def test_idle_consumer_continues_on_a_new_channel(rabbit, monkeypatch):
    monkeypatch.setattr(rabbit.module("consumer"), "_IDLE_CHECK_SECONDS", -1)
    target = rabbit.queue(CLASSIC)
    receiver = rabbit.open(target.name)
    for message_id in "ab":
        target.send(b"{}", message_id)
        (message,) = rabbit.receive(receiver)
        assert (message.delivery.headers["message_id"], message.raw.tag) == (message_id, 1)
        rabbit.run(receiver.acknowledge([message]))
        assert not rabbit.run(receiver.receive(1, 0))


@version_4_only
def test_message_is_processed_although_its_crashes_cannot_be_counted(rabbit, monkeypatch, caplog):
    monkeypatch.setattr(rabbit.module("crashes"), "_ARGUMENTS", {"x-expires": -1})  # RabbitMQ rejects this
    target = rabbit.queue(CLASSIC)
    target.send({"id": "m"})
    receiver = rabbit.open(target.name)
    (message,) = rabbit.receive(receiver)
    rabbit.run(receiver.record_attempt(message))
    assert "cannot count crashes" in caplog.text
    assert (message.delivery.lost, message.has_exact_count) == (0, False)
    rabbit.run(receiver.acknowledge([message]))


@version_4_only
def test_only_the_first_connection_waits_for_an_owner_queue_that_does_not_answer(rabbit, monkeypatch):
    receiver = rabbit.module("receiver")
    hold = Mock(side_effect=TimeoutError)
    monkeypatch.setattr(receiver.Client, "hold", hold)
    monkeypatch.setattr(receiver, "_skipped_until", {})
    target = rabbit.queue(CLASSIC)
    for now, waits in ((0, 1), (59, 1), (61, 2)):
        monkeypatch.setattr(receiver, "monotonic", Mock(return_value=now))
        rabbit.open(target.name)
        assert hold.call_count == waits


@version_4_only
@pytest.mark.parametrize(
    "check", [methodcaller("receive", 1, 0), methodcaller("check_destinations")], ids=["idle", "queues"]
)
def test_node_that_failed_a_check_is_not_waited_for_again(rabbit, monkeypatch, check):
    receiver = rabbit.open(rabbit.queue(CLASSIC).name)
    rabbit.run(receiver.receive(1, 0))
    monkeypatch.setattr(rabbit.module("consumer"), "_IDLE_CHECK_SECONDS", -1)
    request = Mock(side_effect=TimeoutError)
    for name in ("count_ready", "declare", "cancel"):
        monkeypatch.setattr(rabbit.module("flavor").Client, name, request)
    with pytest.raises(TimeoutError):
        rabbit.run(check(receiver))
    rabbit.run(receiver.stop_receiving())
    request.assert_called_once()


@pytest.mark.parametrize("arguments", [{}, {"x-single-active-consumer": True}, CLASSIC], ids=str)
@pytest.mark.combine("arguments", "server")
@pytest.mark.combine("arguments", "rabbit")
def test_check_of_the_leader_leaves_the_consumer_and_its_messages_alone(rabbit, monkeypatch, arguments):
    target = rabbit.queue(arguments)
    receiver = rabbit.open(target.name)
    rabbit.run(receiver.receive(1, 0))
    monkeypatch.setattr(rabbit.module("consumer"), "_LEADER_CHECK_SECONDS", -1)
    check = Mock(wraps=receiver._client.try_consumer)
    monkeypatch.setattr(receiver._client, "try_consumer", check)
    tag = receiver._consumer.tag
    assert not rabbit.run(receiver.receive(1, 0))

    for message_id in "ab":
        target.send(b"{}", message_id)
    for message_id in "ab":
        (message,) = rabbit.run(receiver.receive(1, 60))
        assert not rabbit.run(receiver.receive(1, 0))  # While it is full, a check would take the next message.
        assert (message.delivery.headers["message_id"], message.is_suspect) == (message_id, False)
        assert message.raw.consumer_tag == tag
        rabbit.run(receiver.acknowledge([message]))
    check.assert_called_once()


@version_4_only
def test_node_that_cannot_reach_the_leader_is_left(rabbit, monkeypatch):
    target = rabbit.queue(CLASSIC)
    url = ",".join(f"{rabbit.url}?heartbeat={seconds}" for seconds in (60, 61))  # two names of one node
    monkeypatch.setattr(rabbit.module("consumer"), "_LEADER_CHECK_SECONDS", -1)
    monkeypatch.setattr(rabbit.module("flavor").Client, "try_consumer", Mock(side_effect=TimeoutError))
    nodes = []
    for _ in range(6):
        receiver = rabbit.open(target.name, url)
        nodes.append(receiver._client.node)
        with pytest.raises(TimeoutError, match="may be cut off from its cluster"):
            rabbit.run(receiver.receive(1, 0))
        rabbit.run(receiver.close())
    assert all(earlier != later for earlier, later in pairwise(nodes))


@version_4_only
def test_attempt_ends_although_its_counter_does_not_answer(rabbit, monkeypatch):
    delete = Mock(side_effect=TimeoutError)
    monkeypatch.setattr(rabbit.module("flavor").Client, "delete", delete)
    monkeypatch.setattr(rabbit.module("crashes"), "_NOTE_TRIES", 0)  # so the crash is counted in advance
    target = rabbit.queue(CLASSIC)
    for suffix in (counter_name(target, "m"), ".crashes-running"):
        rabbit.callback(target.connection.channel().queue_delete, target.name + suffix)
    target.send(b"{}", "m")
    receiver = rabbit.open(target.name)
    (message,) = rabbit.receive(receiver)
    rabbit.run(receiver.record_attempt(message))
    rabbit.run(receiver.finish_attempt(message, rabbit.decision()))
    delete.assert_called_once()


@version_4_only
def test_late_error_of_a_note_does_not_fail_the_next_count(rabbit, monkeypatch):
    publisher = rabbit.module("publisher")
    target = rabbit.queue(CLASSIC)
    rabbit.callback(target.connection.channel().queue_delete, f"{target.name}.crashes-running")
    target.send({"id": "m"})
    receiver = rabbit.open(target.name)
    (message,) = rabbit.receive(receiver)
    with socket.create_server(("127.0.0.1", 0)) as frozen_node, monkeypatch.context() as patch:
        url = f"amqp://127.0.0.1:{frozen_node.getsockname()[1]}"
        patch.setattr(receiver._publisher, "_subscription", replace(receiver.subscription, url=url))
        patch.setattr(publisher, "_CONFIRM_SECONDS", 0.2)
        rabbit.run(receiver.record_attempt(message))
    assert not message.has_exact_count
    rabbit.run(publisher.tasks.finish(receiver._publisher._tasks, 60))
    rabbit.run(receiver.record_attempt(message))
    assert message.has_exact_count


@version_4_only
def test_copy_waits_for_an_alarm_on_the_same_connection(rabbit, monkeypatch):
    module = rabbit.module("publisher")
    monkeypatch.setattr(module, "_CONFIRM_SECONDS", 0.01)
    node = private_node(4)
    target = rabbit.enter_context(queue(node.url, **CLASSIC))
    publisher = rabbit.open(target.name, node.url)._publisher
    clock = Mock(return_value=module.monotonic())
    monkeypatch.setattr(module, "monotonic", clock)

    def publish():
        rabbit.run(module.tasks.sleep(0.01))
        with suppress(module.Rejected):
            rabbit.run(publisher.publish("key", target.name, module.Content(b"copy", {}, {"message_id": "m"})))
            return True
        return False

    wait_until(publish, "the first copy")
    client = publisher._client
    alarm = "{resource_limit, memory, node()}"
    node.evaluate(f"rabbit_alarm:set_alarm({{{alarm}, []}}), rabbit_alarm:get_alarms()")
    try:
        wait_until(lambda: not publish() and rabbit.run(client.is_blocked()), "the alarm")
        clock.return_value += module._ABANDON_SECONDS - 1
        assert not publish()
    finally:
        node.evaluate(f"rabbit_alarm:clear_alarm({alarm})")
    wait_until(publish, "a confirmation")
    assert client.is_open
    wait_until(lambda: not rabbit.run(client.is_blocked()), "the end of the alarm")


@version_4_only
@pytest.mark.parametrize("limit", ["_SILENCE_SECONDS", "_ABANDON_SECONDS"])
@pytest.mark.combine("limit", "rabbit")
def test_unconfirmed_copy_is_published_again_on_a_new_connection(rabbit, monkeypatch, limit):
    module = rabbit.module("publisher")
    target = rabbit.queue(CLASSIC)
    subscription = rabbit.open(target.name).subscription
    settings = import_module(f"{rabbit.package}.transport").SETTINGS
    with fault_proxy(rabbit.url) as proxy:
        publisher = module.Publisher(replace(subscription, url=proxy.over(rabbit.url)), settings)

        def publish(body):
            with suppress(module.Rejected):
                rabbit.run(publisher.publish(body, target.name, module.Content(body, {}, {"message_id": "m"})))
                return True
            return False

        assert publish(b"first")
        proxy.silence()
        monkeypatch.setattr(module, "_CONFIRM_SECONDS", 0.01)
        assert not publish(b"second")
        monkeypatch.setattr(module, "_CONFIRM_SECONDS", 60)
        monkeypatch.setattr(module, limit, -1)
        wait_until(lambda: publish(b"second"), "a confirmation")
        rabbit.run(publisher.close())
    assert [body for _, body in take(target, "", 2)] == [b"first", b"second"]


@version_4_only
def test_message_is_kept_if_its_copy_cannot_be_encoded(rabbit):
    target = rabbit.queue(CLASSIC)
    target.send({"id": "m"})
    receiver = rabbit.open(target.name)
    (message,) = rabbit.receive(receiver)
    with pytest.raises(rabbit.module("receiver").Rejected, match="cannot publish"):
        rabbit.run(receiver.dead_letter(message, rabbit.decision(reason=object())))
    rabbit.run(receiver.close())
    assert take(target, "", 1)[0][0].message_id == "m"


@version_4_only
def test_delivery_limits_that_lose_messages_are_reported(rabbit, caplog):
    target = rabbit.queue({"x-dead-letter-exchange": "failed"})
    arguments = {"x-queue-type": "quorum", "x-delivery-limit": 5}
    target.connection.channel().queue_declare(f"{target.name}.dead", durable=True, arguments=arguments)
    subscription = rabbit.open(target.name).subscription
    assert f"queue {target.name}.dead has x-delivery-limit 5" in caplog.text
    assert not policies(caplog)
    settings = import_module(f"{rabbit.package}.transport").SETTINGS
    patient = replace(settings, deliveries=replace(settings.deliveries, max_failures=30))
    receiver = rabbit.module("receiver").RabbitReceiver(patient, subscription)
    rabbit.callback(lambda: rabbit.run(receiver.close()))
    rabbit.run(receiver.open())
    assert policies(caplog) == {target.name: {"delivery-limit": 34}}


def test_pika_rejects_an_unknown_setting():
    client = import_module("inboxgen.runtime.brokers.rabbitmq.pika_client").Client(logging.getLogger(__name__))
    with pytest.raises(Unusable, match="has no setting 'heartbeats'"):
        client.connect(server_url("rabbitmq4"), {"heartbeats": 5})


def test_aio_pika_uses_the_virtual_host_setting_and_times_out(monkeypatch):
    pytest.importorskip("aio_pika")
    module = import_module("inboxgen.runtime.brokers.rabbitmq.aio_pika_client")
    url = urlsplit(server_url("rabbitmq4"))

    async def use(proxy):
        client = module.Client()
        await client.connect(proxy.over(url._replace(path="/missing").geturl()), {"virtualhost": unquote(url.path[1:])})
        assert client.is_open
        proxy.silence()
        monkeypatch.setattr(module, "_request", partial(module._request, 0.01))
        with pytest.raises(TimeoutError, match="RabbitMQ did not respond"):
            await client.count_ready("q")
        monkeypatch.undo()
        proxy.cut()
        await client.close()

    with fault_proxy(url.geturl()) as proxy:
        asyncio.run(use(proxy))


def test_aio_pika_copies_a_header_string_that_is_not_utf_8():
    pytest.importorskip("aio_pika")
    codec = import_module("inboxgen.runtime.brokers.rabbitmq.pamqp_internals")
    received = import_module("pika").BasicProperties()
    received.decode(codec.properties_of(codec.Content(b"", {"name": b"M\xfcller"}, {})).marshal())
    assert received.headers == {"name": b"M\xfcller"}
