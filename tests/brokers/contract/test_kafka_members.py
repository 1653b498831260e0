"""A Kafka group member during a broker's restart and during a rebalance, and static membership.

One node cannot hand its roles to another, so the proxy edits or delays its responses.
"""

import subprocess
import sys
from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from importlib import import_module
from threading import Event

import pytest

from tests.brokers.contract import closing_members
from tests.brokers.contract.packages import Variant, package_for
from tests.brokers.contract.service import message
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until
from tests.support.generated import ROOT

confluent_kafka = pytest.importorskip("confluent_kafka")
kafka = import_module("tests.brokers.contract.adapters.kafka")
pytestmark = pytest.mark.adapters("kafka")
KafkaError = confluent_kafka.KafkaError
PATIENT = "&session.timeout.ms=45000&socket.timeout.ms=60000"
PROTOCOLS = {
    "eager": {"session.timeout.ms": 45000},
    "cooperative": {"session.timeout.ms": 45000, "partition.assignment.strategy": "cooperative-sticky"},
    "consumer-protocol": {"group.protocol": "consumer"},
}
OFFSET_KEYS = {"keyed_by_offset": True, "epoch": "1"}
CLOSES = 40


class Faults:
    """What a proxy does to the traffic of one group."""

    def __init__(self, source, url, proxy):
        self.url = url + PATIENT
        self.offset_errors = []  # the error codes for the next OffsetFetch responses
        self.wrong_controllers = 0  # how many Metadata responses name a broker that is gone
        self._group = bytes([len(source.group) + 1]) + source.group.encode()
        self._cluster = source.admin.list_topics(source.name, TIMEOUT_SECONDS).cluster_id.encode()
        self._commits_pass = Event()
        self._commits_pass.set()
        self._rewrite = proxy.rewrite
        proxy.rewrite = self._apply

    @contextmanager
    def hanging_commits(self):
        self._commits_pass.clear()
        try:
            yield
        finally:
            self._commits_pass.set()

    def _apply(self, data, to_client):
        if not to_client:
            if b"inboxgen failures=" in data:
                self._commits_pass.wait()
            return self._rewrite(data, to_client)
        # One read can hold several responses, such as a late one and its retry's. Only those to OffsetFetch name the
        # group, after 14 bytes.
        end = 0
        while self.offset_errors and self._group in data[end:]:
            start = data.index(self._group, end) - 14
            end = start + 4 + int.from_bytes(data[start : start + 4])
            # The group's error code precedes two empty lists of tagged fields.
            data = data[: end - 4] + self.offset_errors.pop().to_bytes(2) + data[end - 2 :]
        if self.wrong_controllers and self._cluster in data:
            self.wrong_controllers -= 1
            data = data.replace(self._cluster + (1).to_bytes(4), self._cluster + (2).to_bytes(4))
        return self._rewrite(data, to_client)


@pytest.fixture
def faults(source):
    with source.proxied() as (url, proxy):
        yield Faults(source, url, proxy)


@pytest.fixture
def module(adapter):
    return lambda name: import_module(f"{package_for(adapter, Variant()).__name__}.{name}")


@pytest.fixture
def connect(module, source, faults):
    """A function that returns an open receiver without a worker. It is closed before the proxy is."""
    with ExitStack() as stack:

        def connect(url=faults.url, *, consumer="credit", prefetch=None, settings=None):
            settings = settings or module("transport").SETTINGS
            subscription = module("_core.worker.protocol").Subscription(
                module("worker").WORKER, consumer, source.name, url, prefetch=prefetch
            )
            receiver = module("_core.brokers.kafka.receiver_sync").KafkaReceiver(settings, subscription)
            stack.enter_context(closing(receiver)).open()
            return receiver

        yield connect


@pytest.fixture
def shorten(module, monkeypatch):
    return lambda name, constant, seconds: monkeypatch.setattr(module(f"_core.brokers.kafka.{name}"), constant, seconds)


def publish(source, *partitions):
    for partition in partitions:
        source.publish(message("m", group=partition))


def receive(receiver, count):
    messages = []

    def has_all():
        messages.extend(receiver.receive(count - len(messages), 0.1))
        return len(messages) == count

    wait_until(has_all, "the records")
    return messages


def poll_until(condition, description, *receivers):
    """Poll as the worker does between two handlers."""

    def check():
        assert all(receiver.receive(0, 0) == [] for receiver in receivers)
        return condition()

    wait_until(check, description)


def places(messages):
    return [(int(message.group), message.raw.offset) for message in messages]


def members(source):
    (group,) = kafka.results(source.admin.describe_consumer_groups([source.group]))
    return group.members


def test_startup_waits_for_a_new_coordinator(connect, faults, source):
    faults.offset_errors = [KafkaError.COORDINATOR_LOAD_IN_PROGRESS] * 4 + [KafkaError.NOT_COORDINATOR]
    receiver = connect()
    assert not faults.offset_errors
    publish(source, 0)
    assert places(receive(receiver, 1)) == [(0, 0)]


def test_startup_can_be_repeated_if_the_coordinator_takes_longer(connect, faults, module, shorten, monkeypatch):
    member_class = module("_core.brokers.kafka.member").Member
    check = member_class.check_committed_offsets

    def check_impatiently(member):
        shorten("retries", "TIMEOUT_SECONDS", 0.2)
        check(member)

    faults.offset_errors = [KafkaError.COORDINATOR_LOAD_IN_PROGRESS] * 1000
    monkeypatch.setattr(member_class, "check_committed_offsets", check_impatiently)
    with pytest.raises(module("_core.deliveries.decisions").Unavailable, match="cannot read topic"):
        connect()


def test_topic_id_is_checked_although_the_controller_is_gone(connect, faults, source):
    receiver = connect()
    publish(source, 0, 0, 0)
    messages = receive(receiver, 3)
    faults.wrong_controllers = 2
    for record in messages:
        receiver.acknowledge([record])
        assert source.committed()[0].offset == record.raw.offset + 1
    assert not faults.wrong_controllers


def test_records_are_processed_while_a_commit_hangs(connect, faults, source, shorten):
    receiver = connect()
    publish(source, 0)
    first = receive(receiver, 1)
    (member,) = members(source)
    shorten("commits", "_ANSWER_SECONDS", 0.05)
    shorten("commits", "_RETRY_SECONDS", 0.05)
    with faults.hanging_commits():
        receiver.acknowledge(first)
        publish(source, 0)
        receiver.acknowledge(receive(receiver, 1))
        assert source.committed()[0].offset == 0
        shorten("commits", "TIMEOUT_SECONDS", 0)
        poll_until(lambda: not receiver.is_fetching, "an unhealthy receiver", receiver)
    poll_until(lambda: source.is_settled() and receiver.is_fetching, "the postponed commit", receiver)
    assert [other.member_id for other in members(source)] == [member.member_id]


def test_postponed_commit_is_made_at_shutdown(connect, faults, source, shorten):
    receiver = connect()
    publish(source, 0, 0)
    first, second = receive(receiver, 2)
    shorten("commits", "_ANSWER_SECONDS", 0.05)
    shorten("commits", "_RETRY_SECONDS", 600)
    shorten("commits", "TIMEOUT_SECONDS", 600)
    with faults.hanging_commits():
        receiver.acknowledge([first])
        receiver.acknowledge([second])
    receiver.close()
    assert source.committed()[0].offset == 2


def test_nothing_is_committed_while_the_topic_id_is_unknown(connect, faults, source, shorten, module):
    receiver = connect()
    publish(source, 0, 0, 0)
    first, *others = receive(receiver, 3)
    faults.wrong_controllers = 10_000
    receiver.acknowledge([first])  # the response to its check names the wrong controller
    shorten("retries", "TIMEOUT_SECONDS", 0.1)
    source.recreate()
    wait_until(lambda: source.committed()[0].offset < 0, "Kafka to delete the offsets")
    receiver.acknowledge(others)
    assert source.committed()[0].offset < 0
    faults.wrong_controllers = 0
    shorten("retries", "TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    with pytest.raises(module("_core.deliveries.decisions").Unusable, match="was recreated"):
        wait_until(lambda: receiver.acknowledge([]), "the check")
    receiver.close()
    assert source.committed()[0].offset < 0


def test_offset_keys_wait_for_the_topic_id(connect, faults, source, shorten, module):
    receiver = connect(settings=replace(module("transport").SETTINGS, **OFFSET_KEYS))
    publish(source, 0, 0)
    first, second = receive(receiver, 2)
    receiver.release([second])
    faults.wrong_controllers = 10_000
    receiver.acknowledge([first])
    shorten("retries", "TIMEOUT_SECONDS", 0.1)
    assert (receiver.receive(1, 0), receiver.is_fetching) == ([], False)
    faults.wrong_controllers = 0
    shorten("retries", "TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    assert places(receive(receiver, 1)) == [(0, 1)]


def test_offset_keys_wait_for_the_first_commit(connect, faults, source, shorten, module):
    shorten("commits", "_ANSWER_SECONDS", 0.05)
    shorten("commits", "_RETRY_SECONDS", 0.05)
    publish(source, 0, 0)
    receiver = connect(settings=replace(module("transport").SETTINGS, **OFFSET_KEYS))
    shorten("commits", "TIMEOUT_SECONDS", 0.3)
    with faults.hanging_commits():
        wait_until(lambda: receiver.receive(2, 0.05) or not receiver.is_fetching, "the overdue commit")
        assert (receiver.receive(2, 0.1), receiver.is_fetching) == ([], False)
    assert places(receive(receiver, 2)) == [(0, 0), (0, 1)]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_fetched_records_do_not_delay_a_rebalance(connect, source, protocol):
    url = kafka.url_of(source.worker_settings | PROTOCOLS[protocol])
    publish(source, 0, 0, 0, 1, 1, 1)
    first = connect(url)
    fetched = receive(first, 6)
    first.acknowledge([record for record in fetched if record.raw.offset == 0])
    second = connect(url)
    poll_until(lambda: source.is_balanced(2), "the rebalance", first, second)

    taken_over = receive(second, 2)
    moved = int(taken_over[0].group)
    assert places(taken_over) == [(moved, 1), (moved, 2)]
    assert not any(record.is_suspect for record in taken_over)
    kept = [record for record in fetched if record.raw.offset and first.owns(record)]
    assert len(kept) == (0 if protocol == "eager" else 2)
    assert places(kept or receive(first, 2)) == [(1 - moved, 1), (1 - moved, 2)]


def test_polls_between_handlers_keep_few_records_and_their_order(connect, source):
    publish(source, *[0] * 10)
    receiver = connect(source.url + PATIENT, prefetch=2)
    messages = receive(receiver, 1)
    partition = messages[0].raw.partition
    poll_until(lambda: partition.is_paused, "the pause", receiver)
    for _ in range(10):
        receiver.receive(0, 0)
    assert len(partition.waiting) == 3
    for _ in range(9):
        messages += receive(receiver, 1)
    assert places(messages) == [(0, offset) for offset in range(10)]


@pytest.mark.parametrize("is_released", [True, False])
def test_only_records_that_were_not_released_are_suspects_for_the_next_member(connect, source, is_released):
    publish(source, 0, 0)
    first = connect()
    fetched = receive(first, 2)
    if is_released:
        first.release(fetched)
    first.close()
    assert [message.is_suspect for message in receive(connect(), 2)] == [not is_released] * 2


def test_static_members_of_one_process_have_their_own_ids(service, source):
    ids = ["a", "b"]
    worker = service.start(concurrency=2, broker_url=f"{source.url}{PATIENT}&group.instance.id=pod")
    service.wait_until(lambda: source.is_balanced(2), "both members")
    service.publish(*(message(name, group=number) for number, name in enumerate(ids)))
    service.assert_outcome(ids)
    assert {member.group_instance_id for member in members(source)} == {"pod", "pod.loop-2"}
    assert not worker.has_reconnected()


def test_static_member_keeps_its_id_when_it_reconnects(connect, source, module):
    url = f"{source.url}{PATIENT}&group.instance.id=pod"
    settings = replace(module("transport").SETTINGS)
    other_group = connect(url, consumer="email", settings=settings)
    first, second = (connect(url, settings=settings) for _ in range(2))
    poll_until(lambda: source.is_balanced(2), "both members", first, second, other_group)
    before = {member.group_instance_id: member.member_id for member in members(source)}
    assert set(before) == {"pod", "pod.loop-2"}
    second.close()
    second = connect(url, settings=settings)

    def replaced():
        return [member.group_instance_id for member in members(source) if member.member_id not in before.values()]

    poll_until(replaced, "the new member", first, second)
    assert replaced() == ["pod.loop-2"]


@pytest.mark.parametrize("protocol", ["eager", "consumer-protocol"])
def test_static_id_of_another_process_is_reported(connect, source, module, protocol):
    heartbeat = {"heartbeat.interval.ms": 100} if protocol == "eager" else {}
    url = kafka.url_of(source.worker_settings | PROTOCOLS[protocol] | heartbeat | {"group.instance.id": "pod"})
    processes = [replace(module("transport").SETTINGS) for _ in range(2)]
    publish(source, 0)
    first = connect(url, settings=processes[0])
    first.acknowledge(receive(first, 1))
    receivers = [first, connect(url, settings=processes[1])]
    expected = f"another process uses the group.instance.id pod in group {source.group}.*Give each process its own id"
    with pytest.raises(module("_core.deliveries.decisions").Unusable, match=expected):
        poll_until(lambda: False, "the conflict", *receivers)
    for receiver in receivers:
        receiver.close()

    # The classic protocol fences the old member, and the consumer protocol rejects the new one.
    reconnected = connect(url, settings=processes[0 if protocol == "eager" else 1])
    reconnected.receive(0, 0)
    assert not reconnected.is_fetching


@pytest.mark.parametrize("protocol", ["eager", "cooperative"])
def test_member_closes_although_it_has_not_seen_its_assignment(adapter, source, protocol):
    """The client's race is most likely for a static member, which need not tell Kafka that it leaves."""
    url = kafka.url_of(source.worker_settings | PROTOCOLS[protocol] | {"group.instance.id": "pod"})
    (folder,) = package_for(adapter, Variant()).__path__
    command = [sys.executable, "-m", closing_members.__name__, folder, source.name, url, str(CLOSES)]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert (result.stdout, result.returncode) == ("closed\n" * CLOSES, 0), result.stderr
