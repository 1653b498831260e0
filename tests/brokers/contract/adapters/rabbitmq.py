"""RabbitMQ 3 and 4, on private nodes because the cases change users, size limits and alarms."""

from contextlib import closing, contextmanager, nullcontext, suppress
from queue import SimpleQueue
from typing import ClassVar
from urllib.parse import urlsplit
from uuid import uuid4

import pika
from pika.exceptions import ChannelClosedByBroker

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Message, Source
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq import WAITS
from tests.brokers.transport.rabbitmq_node import MAX_BODY_SIZE, private_node
from tests.brokers.transport.workers import wait_until
from tests.support.generated import Change

_PUBLISH_COPY = "self._publisher.publish(message, queue, copy)"
# This stays on the same line, so that coverage can map the lines back to the runtime.
_CRASH = "; import os; os.environ.get('CONTRACT_CRASH_AFTER_COPY') and os.kill(os.getpid(), 9)"


class Queue(Source):
    """A queue like those from --declare, bound to a fanout exchange."""

    def __init__(self, node, connection, exchange=None):
        self.name = f"contract-{uuid4().hex[:12]}"
        self.url = node.url
        self.node = node
        self.dead_queue = f"{self.name}.dead"
        self._delay_queues = [f"{self.name}.wait-{seconds}s" for seconds in WAITS]
        self._connection = connection
        self._exchange = exchange or self.name
        self._letters = []
        self._others = []
        self._confirms = SimpleQueue()
        self.declare()

    def declare(self, arguments=None):
        # On RabbitMQ 3, a channel keeps the state of a quorum queue that was deleted.
        self.channel = self._connection.channel()
        self.channel.confirm_delivery(self._confirms.put)
        self.channel.exchange_declare(self._exchange, "fanout")
        default = {
            "x-queue-type": "quorum",
            "x-delivery-limit": 20,
            "x-dead-letter-exchange": "",
            "x-dead-letter-routing-key": self.dead_queue,
            "x-dead-letter-strategy": "at-least-once",
            "x-overflow": "reject-publish",
        }
        self.channel.queue_declare(self.name, durable=True, arguments=arguments or default)
        self.channel.queue_bind(self.name, self._exchange, "")

    def recreate(self, arguments=None):
        self.channel.queue_delete(self.name)
        self.declare(arguments)

    def delete(self):
        for name in (self.name, self.dead_queue, *self._delay_queues):
            self.channel.queue_delete(name)
        for other in self._others:
            other.delete()

    def publish(self, message, **properties):
        properties = pika.BasicProperties(message_id=message.id, headers=dict(message.headers), **properties)
        self.channel.basic_publish(self._exchange, "orders.paid", message.body, properties)
        assert self._confirms.get(timeout=60).method.NAME == "Basic.Ack"

    def deliver_and_return(self, count, times):
        """Raise the delivery count of the first messages, as workers do that prefetch them and then stop."""
        for _ in range(times):
            with closing(self._connection.channel()) as channel:
                for _ in range(count):
                    wait_until(lambda channel=channel: channel.basic_get(self.name)[0], "a message")

    def is_settled(self):
        # Read them twice, because a message may move between two readings.
        return self.node.count([self.name, *self._delay_queues] * 2) == 0

    def dead_letters(self):
        if self.node.count([self.dead_queue]):
            with suppress(ChannelClosedByBroker), closing(self._connection.channel()) as channel:
                if channel.queue_declare(self.dead_queue, passive=True).method.message_count:
                    while (reply := channel.basic_get(self.dead_queue, auto_ack=True))[0]:
                        self._letters.append(_dead_letter(*reply[1:]))
        return self._letters

    def delete_dead_letter_destination(self):
        self.channel.queue_delete(self.dead_queue)
        self._letters = []
        return self.dead_queue

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(MAX_BODY_SIZE)
        self.publish(Message(message_id, body))
        return body

    def publish_as_other_client(self, message):
        """Use values that pamqp cannot read by itself, and forward the headers of another inbox's retry."""
        death = {"queue": "other.wait-1s", "reason": "expired", "count": 1, "exchange": "", "routing-keys": ["x"]}
        headers = {"x-delivery-count": 99, "x-inbox-failures": 99, "x-death": [death], b"\xff": {"ratio": [0.1]}}
        message = message._replace(headers=headers.items())
        self.publish(message, timestamp=1_700_000_000_000_000, correlation_id=b"\xff\xfe")

    @contextmanager
    def rejecting_dead_letters(self):
        self.channel.queue_delete(self.dead_queue)
        full = {"x-max-length": 0, "x-overflow": "reject-publish"}
        self.channel.queue_declare(self.dead_queue, durable=True, arguments=full)
        yield
        self.channel.queue_delete(self.dead_queue)  # the worker creates it again

    def least_privilege_url(self):
        return self.node.add_user(write="^amq[.]default$", read=f"^{self.name}$")

    def connection_settings(self):
        port = urlsplit(self.url).port
        return self.url.replace(f":{port}", ":0"), {"port": port}

    def add_sibling(self):
        """Return another queue that is bound to the same exchange."""
        self._others.append(Queue(self.node, self._connection, self._exchange))
        return self._others[-1]

    @contextmanager
    def proxied(self):
        with fault_proxy(self.url) as proxy:
            yield f"{proxy.over(self.url)}?heartbeat=2", proxy


def _dead_letter(properties, body):
    message_id = properties.message_id
    if message_id and message_id.startswith("x-inbox-copy-"):
        message_id = None
    return DeadLetter(message_id, body, list(properties.headers.items()), properties.headers.get("x-inbox-reason", ""))


class RabbitMQ(Adapter):
    unsupported: ClassVar = {
        Feature.NULL_BODY: "an AMQP 0-9-1 body cannot be null",
        Feature.REPEATED_HEADERS: "the names in an AMQP field table are unique",
        Feature.CONFLICTING_IDS: "a client may have invented the property, so neither id takes precedence",
        Feature.REJECTED_SETTLEMENT: "basic.ack has no reply, and fails only together with its channel",
        Feature.LOCK_RENEWAL: "a delivery belongs to its channel, and has no lock to renew",
        Feature.IN_FLIGHT_LIMIT: "a message awaits its retry in another queue",
        Feature.SHARED_STREAM: "a queue delivers each message to one service",
        Feature.ORDERING: "a queue delivers later messages while an earlier one waits for its retry",
    }
    constants: ClassVar = {
        "_core/brokers/rabbitmq/receiver_{io}._SLOW_HANDLER_SECONDS": 1,
        "_core/brokers/rabbitmq/queues.WAITS": (1,),  # creating quorum queues is slow
    }
    changes = (
        Change("_core/brokers/rabbitmq/queues", "1000 * seconds", "50 * seconds"),
        Change("_core/brokers/rabbitmq/receiver_{io}", _PUBLISH_COPY, _PUBLISH_COPY + _CRASH),
    )

    def __init__(self, version, client):
        self.name = f"rabbitmq{version}-{client}"
        self.version = version
        self.api = "sync" if client == "pika" else "async"
        self.broker = {"kind": "rabbitmq", "client": client}

    def server(self):
        return nullcontext(private_node(self.version))

    @contextmanager
    def source(self, server):
        with closing(pika.Connection(pika.URLParameters(server.url))) as connection:
            queue = Queue(server, connection)
            yield queue
            queue.delete()


# tests/brokers/rabbitmq/test_rabbitmq.py runs both clients on both versions.
ADAPTERS = [RabbitMQ(4, "pika"), RabbitMQ(3, "faststream")]
