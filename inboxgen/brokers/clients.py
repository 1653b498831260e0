"""The supported client libraries."""

from collections.abc import Mapping
from typing import NamedTuple

from inboxgen.brokers.outcomes import Action
from inboxgen.model import Api, Inbox

BROKERS = ("rabbitmq", "kafka", "sqs", "azure-service-bus", "nats", "redis", "celery", "dramatiq", "webhook", "none")

# Where publishing works with an older version than consuming does.
_RELAY_REQUIRES = {"celery": "celery>=5.3.6"}


class Client(NamedTuple):
    """A library that receives messages from a broker.

    Attributes:
        template: The template of `transport.py`, relative to templates/package/.
        requires: The pip requirement that the user installs, if any.
        logger: The names of the library's loggers, separated by spaces.
        actions: How the transport performs each action, for `inboxgen explain outcomes`.
        takes_batches: Whether the transport can pass several waiting messages to a batch consumer.
        integration_call: The call that replaces the `run` command, if a framework owns the process.
        requires_dead_letters: Whether the spec must enable `dead_letters`, because the broker has no place for them.
        declares: Whether the transport can create missing queues.
        retries_in_worker: Whether the worker holds a message during a backoff, or while another worker processes it.
            This is necessary if the broker counts every redelivery as a failure.
        renews_lock: Whether the worker extends the broker's lock for as long as the handler runs.
        source_term: The broker's term for a source of messages.
        other_source_form: A second way to name a source, for the help of `run`.
        note: An additional paragraph for `inboxgen explain outcomes`.
    """

    broker: str
    name: str
    api: Api
    template: str
    requires: str
    logger: str
    actions: Mapping[Action, str]
    takes_batches: bool = False
    integration_call: str = ""
    requires_dead_letters: bool = False
    declares: bool = True
    retries_in_worker: bool = False
    renews_lock: bool = False
    source_term: str = "queue"
    other_source_form: str = ""
    note: str = ""


_RETRY_IN_WORKER = "the worker holds the message and retries it itself, as it also does for IN_PROGRESS"
_RABBITMQ = {
    Action.ACKNOWLEDGE: "`basic_ack`",
    Action.RETRY: "publish a confirmed copy to a delay queue (1, 5, 30 or 300 s), then `basic_ack`",
    Action.BACK_OFF: "retry, and pause this channel during the delay",
    Action.DEAD_LETTER: "publish a confirmed copy with the reason to `<queue>.dead`, then `basic_ack`",
}
_CELERY = {
    Action.ACKNOWLEDGE: "the task succeeds, and `acks_late` acknowledges it",
    Action.RETRY: "`retry(countdown=…)`, which keeps the task id",
    Action.BACK_OFF: "retry; the worker continues with other tasks",
    Action.DEAD_LETTER: "store a row in the dead-letter table, then raise `Ignore` to stop any chain",
}
_DRAMATIQ = {
    Action.ACKNOWLEDGE: "the actor succeeds, and Dramatiq acknowledges the message",
    Action.RETRY: "enqueue a confirmed, delayed copy with the same id, and skip the original",
    Action.BACK_OFF: "retry; the worker continues with other messages",
    Action.DEAD_LETTER: "store a row in the dead-letter table, and skip the message",
}
_WEBHOOK = {
    Action.ACKNOWLEDGE: "respond with 204 after the commit",
    Action.RETRY: "respond with 503 and `Retry-After`; the provider decides how often it retries",
    Action.BACK_OFF: "retry; the endpoint continues to accept other events",
    Action.DEAD_LETTER: "store a row in the dead-letter table and respond with 204, or 422 without `dead_letters`",
}
_WEBHOOK_NOTE = (
    "With `worker: true`, the route responds with 204 once it has stored the request. `run` then acknowledges by "
    "deleting that row, and retries by making it due later."
)
_SQS = {
    Action.ACKNOWLEDGE: "`delete_message_batch`",
    Action.RETRY: "set the visibility timeout to the delay; on a FIFO queue, the worker holds the message",
    Action.BACK_OFF: _RETRY_IN_WORKER,
    Action.DEAD_LETTER: "send a copy with the reason to the redrive policy's queue, then delete the message",
}
_LAMBDA = {
    Action.ACKNOWLEDGE: "leave the message out of `batchItemFailures`, so that Lambda deletes it",
    Action.RETRY: "raise, or with `report_batch_item_failures`, list the message and the rest of its FIFO group",
    Action.BACK_OFF: "retry; in an outage, raise, so that SQS redelivers the whole event",
    Action.DEAD_LETTER: "store a row in the dead-letter table, and let Lambda delete the message",
}
_KAFKA = {
    Action.ACKNOWLEDGE: "commit the next offset",
    Action.RETRY: "pause the partition, then resume from this offset",
    Action.BACK_OFF: "retry; other partitions continue until they hit the same error",
    Action.DEAD_LETTER: "produce a confirmed copy with the reason to `<topic>.dead`, then commit the next offset",
}
_SERVICE_BUS = {
    Action.ACKNOWLEDGE: "`complete_message`",
    Action.RETRY: "the worker keeps the lock and retries the message after the delay",
    Action.BACK_OFF: _RETRY_IN_WORKER,
    Action.DEAD_LETTER: "`dead_letter_message` with the reason",
}
_NATS = {
    Action.ACKNOWLEDGE: "`ack`",
    Action.RETRY: "`nack` with the delay; the worker counts the failure",
    Action.BACK_OFF: _RETRY_IN_WORKER,
    Action.DEAD_LETTER: "publish a confirmed copy with the reason to the stream `<stream>-<durable>-dead`, then `ack`",
}
_REDIS = {
    Action.ACKNOWLEDGE: "`XACK`",
    Action.RETRY: "`XCLAIM` sets the failure count, and an idle time that makes the entry claimable after the delay",
    Action.BACK_OFF: "retry, and pause this subscription during the delay",
    Action.DEAD_LETTER: "add a copy with the reason to the stream `<stream>:<group>:dead`, then `XACK`",
}

CLIENTS = (
    Client(
        broker="rabbitmq",
        name="pika",
        api=Api.SYNC,
        template="transport/rabbitmq",
        requires="pika>=1.5.1",
        logger="pika",
        actions=_RABBITMQ,
        takes_batches=True,
    ),
    Client(
        broker="celery",
        name="celery",
        api=Api.SYNC,
        template="transport/celery",
        requires="celery>=5.7",
        logger="celery",
        actions=_CELERY,
        integration_call="add_tasks(app, sessions)",
        requires_dead_letters=True,
    ),
    *(
        Client(
            broker="dramatiq",
            name="dramatiq",
            api=api,
            template="transport/dramatiq",
            requires="dramatiq>=2.2",
            logger="dramatiq",
            actions=_DRAMATIQ,
            integration_call="add_actors(broker, sessions)",
            requires_dead_letters=True,
        )
        for api in Api
    ),
    *(
        Client(
            broker="webhook",
            name="fastapi",
            api=api,
            template="transport/webhook",
            requires="fastapi>=0.115",
            logger="fastapi",
            actions=_WEBHOOK,
            note=_WEBHOOK_NOTE,
            integration_call="app.include_router(webhooks(sessions, verify=verify))",
        )
        for api in (Api.ASYNC, Api.SYNC)
    ),
    Client(
        broker="webhook",
        name="flask",
        api=Api.SYNC,
        template="transport/webhook",
        requires="flask>=3.1",
        logger="flask",
        actions=_WEBHOOK,
        note=_WEBHOOK_NOTE,
        integration_call="app.register_blueprint(webhooks(sessions, verify=verify))",
    ),
    Client(
        broker="rabbitmq",
        name="faststream",
        api=Api.ASYNC,
        template="transport/rabbitmq",
        requires="aio-pika>=10.2",
        logger="aio_pika aiormq",
        actions=_RABBITMQ,
        takes_batches=True,
    ),
    *(
        Client(
            broker="sqs",
            name=name,
            api=api,
            template="transport/sqs",
            requires=f"{name}>={version}",
            logger="botocore aiobotocore",
            actions=_SQS,
            renews_lock=True,
            takes_batches=True,
            declares=False,
            retries_in_worker=True,
        )
        for name, api, version in (("boto3", Api.SYNC, "1.35"), ("aioboto3", Api.ASYNC, "15"))
    ),
    *(
        Client(
            broker="sqs",
            name="lambda",
            api=api,
            template="transport/aws_lambda",
            requires="",
            logger="",
            actions=_LAMBDA,
            takes_batches=True,
            integration_call="handler = sqs_handler(CONSUMER, sessions)",
            requires_dead_letters=True,
        )
        for api in Api
    ),
    *(
        Client(
            broker="kafka",
            name="confluent-kafka",
            api=api,
            template="transport/kafka",
            requires="confluent-kafka>=2.6",
            logger="confluent_kafka",
            actions=_KAFKA,
            takes_batches=True,
            declares=False,
            source_term="topic",
        )
        for api in Api
    ),
    *(
        Client(
            broker="azure-service-bus",
            name="azure-servicebus",
            api=api,
            template="transport/service_bus",
            requires="azure-servicebus>=7.12",
            logger="azure",
            actions=_SERVICE_BUS,
            takes_batches=True,
            renews_lock=True,
            declares=False,
            retries_in_worker=True,
            note="This transport is tested with the real client classes on a simulated service, not a live namespace.",
        )
        for api in Api
    ),
    *(
        Client(
            broker="nats",
            name=name,
            api=Api.ASYNC,
            template="transport/nats",
            requires="nats-py>=2.17,<3",  # earlier versions can ignore tls://
            logger="nats",
            actions=_NATS,
            takes_batches=True,
            renews_lock=True,
            retries_in_worker=True,
            source_term="stream",
            other_source_form="STREAM/SUBJECT[,SUBJECT]",
        )
        for name in ("nats-py", "faststream")
    ),
    Client(
        broker="redis",
        name="faststream",
        api=Api.ASYNC,
        template="transport/redis",
        requires="faststream[redis]>=0.7.8",
        logger="redis",
        actions=_REDIS,
        takes_batches=True,
        renews_lock=True,
        source_term="stream",
    ),
)


def find(broker: str, name: str, api: Api) -> Client | None:
    """Return the named client, or None if it does not support this broker and API."""
    for client in CLIENTS:
        if (client.broker, client.name, client.api) == (broker, name, api):
            return client
    return None


def client_of(inbox: Inbox) -> Client | None:
    """Return the spec's client, or None if the user's own code receives the messages."""
    transport = inbox.transport
    return find(transport.broker, transport.client, inbox.api) if transport else None


def relay_client(inbox: Inbox) -> Client | None:
    """Return the client whose library the relay uses, or None without an outbox or with `broker: own`."""
    for client in CLIENTS:
        if inbox.outbox and (client.broker, client.api) == (inbox.outbox.broker, inbox.api):
            return client._replace(requires=_RELAY_REQUIRES.get(client.name, client.requires))
    return None
