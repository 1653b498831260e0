"""Send one event twice through a client that invents ids, with and without the remedy in the broker's guide."""

import asyncio
import json
import re
from uuid import uuid4

import pytest
import yaml

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.credit_service import CreditService, running
from tests.support.command_line import caller
from tests.support.pages import blocks, section, snippets
from tests.support.repositories import Repository
from tests.support.stand_ins.aws_lambda import event_of
from tests.support.stand_ins.sqs import Stored

QUICKSTART = yaml.safe_load(snippets("quickstart.md", "yaml")[0]) | {"inbox": "orders"}
EVENT_ID, NEXT_ID = str(uuid4()), str(uuid4())
# The second event shows that the remedy keeps different events apart, and that a worker has passed both copies.
SENDS = [(EVENT_ID, 5), (EVENT_ID, 5), (NEXT_ID, 9)]
ONCE, TWICE = [5, 9], [5, 5, 9]

with_and_without_remedy = pytest.mark.parametrize(
    ("has_remedy", "expected"), [(False, TWICE), (True, ONCE)], ids=["invented id", "remedy"]
)


def spec_in(page, heading):
    """Return the quickstart's spec with a section's settings."""
    return QUICKSTART | yaml.safe_load(blocks(section(page, heading))[0].text)


def remedy_in(page, heading):
    (setting,) = re.findall(r"`(producer: .+?)`", section(page, heading))
    return yaml.safe_load(setting)


def payment(event_id, cents):
    return {"event_id": event_id, "account_id": 7, "cents": cents}


LAMBDA = spec_in("other-brokers.md", "Generate the Lambda handler")
SNS_REMEDY = remedy_in("other-brokers.md", "SQS keys")


def send_through_sns(service):
    """Invoke the Lambda function with the notifications, to each of which SNS has given an id."""
    notifications = [
        {
            "Type": "Notification",
            "MessageId": str(uuid4()),
            "Message": json.dumps({"account_id": 7, "cents": cents}),
            "MessageAttributes": {"event_id": {"Type": "String", "Value": event_id}},
        }
        for event_id, cents in SENDS
    ]
    messages = [Stored(json.dumps(each), {}, None, receives=1).response() for each in notifications]
    handler = service.modules.transport.sqs_handler("credit", service.sessions)
    assert handler(event_of(messages, "credit"), None) == {"batchItemFailures": []}


@with_and_without_remedy
def test_sns(tmp_path, has_remedy, expected):
    service = CreditService(LAMBDA | (SNS_REMEDY if has_remedy else {"producer": "sns"}), tmp_path)
    send_through_sns(service)
    assert service.credits() == expected


def test_the_remedy_for_sns_recovers_the_dead_letters(tmp_path, monkeypatch, capsys):
    before = CreditService(LAMBDA, tmp_path)
    send_through_sns(before)
    assert before.credits() == []

    repository = Repository(tmp_path)
    assert repository.new(yaml.safe_dump(LAMBDA), "--init-alembic").code == 0
    assert "--accept-key-paths" in repository.new(yaml.safe_dump(LAMBDA | SNS_REMEDY)).output
    assert repository.new(yaml.safe_dump(LAMBDA | SNS_REMEDY), "--accept-key-paths").code == 0
    after = CreditService(LAMBDA | SNS_REMEDY, tmp_path)
    replay = caller(monkeypatch, capsys)(after.package, after.engine.url, "dead-letters", "replay", "--all", "--yes")

    assert replay.code == 0, replay
    assert after.credits() == ONCE
    assert after.column("SELECT id FROM orders_dead_letters") == []


def task_service(heading, has_remedy, folder):
    remedy = remedy_in("tasks.md", "Message content") if has_remedy else {}
    return CreditService(spec_in("tasks.md", heading) | remedy, folder)


@pytest.mark.tier("slow")
@with_and_without_remedy
def test_celery(tmp_path, has_remedy, expected):
    celery = pytest.importorskip("celery")
    service = task_service("Run a Celery task", has_remedy, tmp_path)
    with celery.Celery(broker="memory://", set_as_current=False) as app:
        service.modules.transport.add_tasks(app, service.sessions)
        for send in SENDS:
            app.tasks["orders.credit"].apply(kwargs=payment(*send), throw=True)
    assert service.credits() == expected


@pytest.mark.tier("slow")
@with_and_without_remedy
def test_dramatiq(tmp_path, has_remedy, expected):
    dramatiq = pytest.importorskip("dramatiq")
    broker = pytest.importorskip("dramatiq.brokers.stub").StubBroker()
    service = task_service("Run a Dramatiq actor", has_remedy, tmp_path)
    service.modules.transport.add_actors(broker, service.sessions, queue_name="default")
    for send in SENDS:
        broker.get_actor("orders.credit").send(**payment(*send))

    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=50)
    worker.start()
    try:
        broker.join("default", timeout=60_000)
    finally:
        worker.stop()
    assert sorted(service.credits()) == expected


def credits_from(service, source, *preload):
    """Run the worker until it has applied the last event."""
    with service.consuming(source, *preload):
        wait_until(lambda: ONCE[-1] in service.credits(), "the last event")
    return service.credits()


@pytest.mark.tier("slow")
@pytest.mark.parametrize("has_remedy", [False, True], ids=["remedy after the dead letters", "remedy"])
def test_aio_pika_with_an_id_in_the_header(target, tmp_path, has_remedy):
    aio_pika = pytest.importorskip("aio_pika")

    async def publish():
        async with await aio_pika.connect(target.url) as connection:
            channel = await connection.channel()
            for event_id, cents in SENDS:
                body = json.dumps({"account_id": 7, "cents": cents}).encode()
                message = aio_pika.Message(body, headers={"message_id": event_id})
                await channel.default_exchange.publish(message, target.name)

    asyncio.run(publish())
    spec = spec_in("rabbitmq.md", "Consume a queue")
    service = CreditService(spec | remedy_in("rabbitmq.md", "Keys"), tmp_path)
    if has_remedy:
        assert credits_from(service, target) == ONCE
    else:
        errors_from(CreditService(spec, tmp_path), target, len(SENDS))
        assert service.credits() == []
        replay(service)
        assert sorted(service.credits()) == ONCE


@pytest.mark.tier("slow")
def test_advice_for_two_ids_loses_and_repeats_nothing(target, tmp_path):
    """The header is shared by two events, and the first of them already has a marker."""
    spec = spec_in("rabbitmq.md", "Consume a queue")
    service = CreditService(spec, tmp_path)
    target.send({"account_id": 7, "cents": 5}, EVENT_ID)
    headers = {"message_id": str(uuid4())}
    for event_id, cents in SENDS[1:]:
        target.send({"account_id": 7, "cents": cents}, event_id, headers=headers)
    (error,) = set(errors_from(service, target, 2))
    assert service.credits() == [5]

    (advice,) = re.findall(r"`(producer: .+?)`", error)
    replay(CreditService(spec | yaml.safe_load(advice), tmp_path))
    assert service.credits() == ONCE


def errors_from(service, source, count):
    """Run the worker until it has this many dead letters, and return their errors."""
    query = "SELECT error FROM orders_dead_letters WHERE state = 'dead'"
    with service.consuming(source):
        wait_until(lambda: len(service.column(query)) == count, "the dead letters")
    return service.column(query)


def replay(service):
    with running(service.package, ["dead-letters", "replay", "--all"], service.engine, ""):
        wait_until(lambda: not service.column("SELECT 1 FROM orders_dead_letters"), "the replay")


@pytest.mark.tier("slow")
@with_and_without_remedy
def test_service_bus(tmp_path, has_remedy, expected):
    sdk = pytest.importorskip("azure.servicebus")
    from tests.brokers.contract.adapter import Message
    from tests.brokers.contract.adapters.service_bus import Entity, Topic  # which imports the SDK

    remedy = {"producer": {"key": {"message_id": "body.event_id"}}} if has_remedy else {}
    service = CreditService(spec_in("other-brokers.md", "Azure Service Bus") | remedy, tmp_path)
    with Topic().server() as namespace:
        queue = Entity(namespace, "credit", requires_session=False)
        queue.entity.lock_seconds = 60
        for send in SENDS:
            body = json.dumps(payment(*send)).encode()
            queue.publish(Message(sdk.ServiceBusMessage(body).message_id, body))
        assert credits_from(service, queue, *Topic.preload) == expected
