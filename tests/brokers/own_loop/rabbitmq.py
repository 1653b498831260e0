"""A quorum queue of RabbitMQ 4 for the trial."""

from contextlib import contextmanager

import pika

from tests.brokers.own_loop.amqp_proxy import amqp_proxy
from tests.brokers.transport import rabbitmq
from tests.brokers.transport.servers import server_url

QUEUE_ARGUMENTS = {"x-queue-type": "quorum", "x-delivery-limit": -1}


class Queue:
    def __init__(self, channel, name, url, removals):
        self.settings = {"BROKER_URL": url, "SOURCE": name}
        self._channel = channel
        self._name = name
        self._removals = removals
        self._published = 0

    def publish(self, body, copy=0, message_id=None):
        properties = pika.BasicProperties(content_type="application/json", message_id=message_id)
        self._channel.basic_publish("", self._name, body, properties)
        self._published += 1

    def is_ready(self, instances):
        return self._status().consumer_count == instances

    def is_drained(self):
        return self.undelivered() == 0 and len(self._removals) >= self._published

    def undelivered(self):
        return self._status().message_count

    def delete(self):
        self._channel.queue_delete(self._name)

    def _status(self):
        return self._channel.queue_declare(self._name, passive=True).method


@contextmanager
def quorum_queue():
    url = server_url("rabbitmq4")
    with rabbitmq.queue(url, **QUEUE_ARGUMENTS) as created, amqp_proxy(url) as (proxy_url, removals):
        channel = created.connection.channel()
        yield Queue(channel, created.name, proxy_url, removals)
