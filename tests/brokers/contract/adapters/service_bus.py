"""Azure Service Bus on a stand-in: a topic subscription with the async client, and sessions with the sync client."""

from contextlib import closing, contextmanager
from typing import ClassVar
from unittest.mock import patch
from uuid import uuid4

from azure.servicebus._pyamqp import message as amqp
from azure.servicebus._pyamqp._decode import decode_payload
from azure.servicebus._pyamqp._encode import encode_payload

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Message, Source
from tests.brokers.transport.fault_proxy import FaultProxy
from tests.support.generated import Change
from tests.support.stand_ins import service_bus
from tests.support.stand_ins.server import serving

LOCK_SECONDS = 2
MAX_HELD = 24  # more than any other case holds
NULL_VALUE_SECTION = b"\x00\x53\x77\x40"
CONNECTION_MODULE = """
from azure.core.credentials import AzureNamedKeyCredential

def connection_settings(url):
    return {"credential": AzureNamedKeyCredential("listen", "dummy-key"), "use_tls": False}
"""


class Entity(Source):
    def __init__(self, namespace, name, requires_session):
        self.name = name
        self.entity = service_bus.Entity(namespace, name, requires_session)
        self.entity.lock_seconds = LOCK_SECONDS
        self.url = (
            f"Endpoint=sb://{namespace.address};SharedAccessKeyName=manage;SharedAccessKey=dummy-key;"
            "UseDevelopmentEmulator=true"
        )
        self._namespace = namespace

    def publish(self, message, **sections):
        self.entity.send(self._encode(message, **sections), self._session_of(message))

    def publish_for_last_delivery(self, messages, earlier):
        """Publish messages at once, as if they had been received before. One more release dead-letters them."""
        self.entity.max_deliveries = earlier + 1
        self.entity.lock_seconds = 300  # a late renewal must not cause a delivery
        with self._namespace.changed:
            for message in messages:
                self.publish(message)
                self.entity.messages[-1].failed_deliveries = earlier

    def lock_expiries(self):
        return [stored.locked_until for stored in self.entity.messages]

    def is_settled(self):
        return not self.entity.messages

    def dead_letters(self):
        letters = []
        for stored in list(self.entity.dead):
            decoded = decode_payload(memoryview(stored.payload))
            message_id = decoded.properties and decoded.properties.message_id
            body = b"".join(decoded.data) if decoded.data else decoded.value
            headers = [(name.decode(), value) for name, value in (decoded.application_properties or {}).items()]
            letters.append(DeadLetter(message_id and message_id.decode(), body, headers, stored.reason))
        return letters

    def publish_largest(self, message_id, prefix):
        overhead = len(self._encode(Message(message_id, bytes(1000)))) - 1000
        body = prefix.ljust(service_bus.MAX_SIZE - overhead)
        self.publish(Message(message_id, body))
        return body

    def publish_as_other_client(self, message):
        """Send the text as an AMQP value, with another inbox's counters as integers."""
        counters = [("x-inbox-failures", 99), ("x-inbox-attempts", 99)]
        self.publish(message._replace(headers=counters), value=message.body.decode())

    def limit_in_flight(self):
        if self.entity.requires_session:
            return 16, "at most 16 sessions"
        return MAX_HELD, f"at most {MAX_HELD} messages"

    def rejecting_settlement(self):
        return patch.object(self.entity, "rejected", {"complete"})

    def rejecting_renewals(self):
        return patch.object(self.entity, "rejected", {"renew"})

    def rejecting_dead_letters(self):
        return patch.object(self.entity, "rejected", {"dead_letter"})

    def least_privilege_url(self):
        return self.url.replace("=manage", "=listen")

    def connection_settings(self):
        return self._namespace.address, {}

    @contextmanager
    def proxied(self):
        host, port = self._namespace.address.split(":")
        with closing(FaultProxy(host, int(port))) as proxy:
            yield proxy.over(self.url).replace("=manage", "=proxied"), proxy

    def _session_of(self, message):
        return str(message.group) if self.entity.requires_session else None

    def _encode(self, message, **sections):
        if message.body is not None and not sections:
            sections = {"data": [message.body]}
        properties = amqp.Properties(message_id=message.id, group_id=self._session_of(message), subject="credit")
        outgoing = amqp.Message(properties=properties, application_properties=dict(message.headers), **sections)
        return bytes(encode_payload(bytearray(), outgoing)) + (b"" if sections else NULL_VALUE_SECTION)


_UNSUPPORTED = {
    Feature.REPEATED_HEADERS: "application properties are a map",
    Feature.SHARED_STREAM: "a queue or subscription delivers each message to one service",
}


class ServiceBus(Adapter):
    path: str
    lock_seconds = LOCK_SECONDS
    preload = ("tests.support.stand_ins.service_bus_sdk",)
    connection_module = CONNECTION_MODULE
    changes = (
        Change(
            "_core/brokers/service_bus/client_{io}",
            '"try_timeout": ',
            '"retry_backoff_factor": 0.01, "try_timeout": 2 if "=proxied" in url else ',
        ),
    )

    def server(self):
        return serving(service_bus.Link, service_bus.Namespace())

    @contextmanager
    def source(self, server):
        yield Entity(server, self.path.format(uuid4().hex), "sessions" in self.broker)
        server.entities.clear()


class Topic(ServiceBus):
    name = "service-bus-topic"
    api = "async"
    path = "{}/subscriptions/orders"
    broker: ClassVar = {"kind": "azure-service-bus", "client": "azure-servicebus"}
    unsupported: ClassVar = {
        **_UNSUPPORTED,
        Feature.ORDERING: "only sessions are ordered",
    }
    constants: ClassVar = {
        "_core/brokers/service_bus/base_{io}._LOCK_CHECK_SECONDS": 0.2,
        "_core/brokers/service_bus/receiver_{io}._MIN_WAIT_SECONDS": 0.05,
        "_core/brokers/service_bus/receiver_{io}._PROBE_SECONDS": 0.5,
        "_core/worker/loop_{io}._MAX_HELD": MAX_HELD,
        "_core/brokers/service_bus/receiver_{io}._SUSPECT_DELAY_SECONDS": 0.1,
    }


class Sessions(ServiceBus):
    name = "service-bus-sessions"
    path = "{}-orders"
    broker: ClassVar = {**Topic.broker, "sessions": True}
    unsupported: ClassVar = {
        **_UNSUPPORTED,
        Feature.BROKER_DEAD_LETTERS: "a crash in a session is not counted, so sessions require the table",
        Feature.BATCHES: "the SDK returns messages that arrive between two calls, which could reorder a session",
    }
    constants: ClassVar = {
        "_core/brokers/service_bus/base_{io}._LOCK_CHECK_SECONDS": 0.2,
        "_core/brokers/service_bus/sessions_{io}._IDLE_ACCEPT_SECONDS": 0.2,
        "_core/brokers/service_bus/sessions_{io}._ACCEPT_SECONDS": 0.05,
        "_core/brokers/service_bus/sessions_{io}._NEXT_MESSAGE_SECONDS": 0.05,
        "_core/brokers/service_bus/sessions_{io}._TURN_SECONDS": 0.5,
    }


ADAPTERS = [Topic(), Sessions()]
