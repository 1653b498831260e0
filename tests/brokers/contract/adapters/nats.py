"""NATS JetStream, on a private server because the cases change permissions and size limits."""

import asyncio
from contextlib import closing, contextmanager
from typing import ClassVar
from uuid import uuid4

import nats

from tests.brokers.contract.adapter import Adapter, DeadLetter, Feature, Message, Source
from tests.brokers.transport.nats import MAX_PAYLOAD, PlainClient, header_block, private_server
from tests.support.generated import Change

DURABLE = "orders-credit"


class Stream(Source):
    """A stream whose subjects are its name and everything below it."""

    def __init__(self, server, client, **config):
        self.name = f"contract-{uuid4().hex[:12]}"
        self.url = server.url("worker")
        self.dead_stream = f"{self.name}-{DURABLE}-dead"
        self.server = server
        self.client = client
        self.create(**config)

    def create(self, **config):
        """Create the stream, replacing any existing one."""
        self.client.call(f"STREAM.DELETE.{self.name}", check=False)
        self.client.call(f"STREAM.CREATE.{self.name}", name=self.name, subjects=[self.name, f"{self.name}.>"], **config)
        self._used_ids = set()

    def create_durable(self, **config):
        config = {"durable_name": DURABLE, "ack_policy": "explicit", **config}
        self.client.call(f"CONSUMER.DURABLE.CREATE.{self.name}.{DURABLE}", stream_name=self.name, config=config)

    def durable(self):
        return self.client.call(f"CONSUMER.INFO.{self.name}.{DURABLE}", check=False)

    def publish(self, message, subject=None):
        headers = list(message.headers)
        if message.id is not None:
            # The server would drop a message that repeats a Nats-Msg-Id.
            headers.insert(0, ("message_id" if message.id in self._used_ids else "Nats-Msg-Id", message.id))
            self._used_ids.add(message.id)
        response = self.client.request(subject or self.name, message.body, headers)
        assert "error" not in response and not response.get("duplicate"), response

    def deliver_and_return(self, count, times):
        """Raise the delivery count of the first messages, as workers do that prefetch them and then stop."""
        if "error" in self.durable():
            self.create_durable(ack_wait=Nats.lock_seconds * 10**9)

        async def deliver():
            async with await nats.connect(self.url) as client:
                subscription = await client.jetstream().pull_subscribe_bind(DURABLE, self.name)
                for _ in range(times):
                    taken = [(await subscription.fetch(1, timeout=60))[0] for _ in range(count)]
                    for message in taken:
                        await client.request(message.reply, b"-NAK", timeout=60)

        asyncio.run(deliver())

    def is_settled(self):
        info = self.durable()
        return info.get("num_pending") == 0 and info["num_ack_pending"] == 0

    def dead_letters(self):
        info = self.client.call(f"STREAM.INFO.{self.dead_stream}", check=False)
        count = info.get("state", {}).get("last_seq", 0)
        return [self._dead_letter(sequence) for sequence in range(1, count + 1)]

    def delete_dead_letter_destination(self):
        self.client.call(f"STREAM.DELETE.{self.dead_stream}")
        return self.dead_stream

    def publish_largest(self, message_id, prefix):
        body = prefix.ljust(MAX_PAYLOAD - len(header_block([("Nats-Msg-Id", message_id)])))
        self.publish(Message(message_id, body))
        return body

    def original_body(self, letter):
        _, body = self._original(dict(letter.headers))
        return body

    def publish_as_other_client(self, message):
        async def publish():
            async with await nats.connect(self.url) as client:
                headers = {"Nats-Msg-Id": message.id, "Status": "404"}
                await client.jetstream().publish(self.name, message.body, stream=self.name, headers=headers)

        asyncio.run(publish())

    def enable_ordering(self):
        self.create_durable(max_ack_pending=1)

    def limit_in_flight(self):
        self.create_durable(max_ack_pending=3)
        return 3, f"max_ack_pending of 3. Fix the failures, or raise the limit with `nats consumer edit {self.name}"

    def rejecting_settlement(self):
        return self.denying("$JS.ACK.>")

    def rejecting_renewals(self):
        return self.denying("$JS.ACK.>")

    def rejecting_dead_letters(self):
        return self.denying(self.dead_stream)

    def least_privilege_url(self):
        consumer = f"{self.name}.{DURABLE}"
        subjects = [
            f"$JS.API.CONSUMER.INFO.{consumer}",
            f"$JS.API.CONSUMER.MSG.NEXT.{consumer}",
            f"$JS.ACK.{consumer}.>",
            f"$JS.ACK.*.*.{consumer}.>",
            self.dead_stream,
        ]
        self.server.set_permissions(publish=subjects, subscribe=["_INBOX.>"])
        return self.url

    def connection_settings(self):
        return self.url.replace(":secret@", ":expired@"), {"user": "worker", "password": "secret"}

    @contextmanager
    def denying(self, subject):
        self.server.set_permissions(publish={"deny": [subject]})
        yield
        self.server.set_permissions()

    def _original(self, headers):
        return self.client.stored(headers["x-inbox-stream"].decode(), int(headers["x-inbox-sequence"]))

    def _dead_letter(self, sequence):
        pairs, body = self.client.stored(self.dead_stream, sequence)
        headers = dict(pairs)
        message_id = headers.get("message_id")
        if "x-inbox-pointer" in headers:
            original_pairs, _ = self._original(headers)
            message_id = dict(original_pairs)["Nats-Msg-Id"]
        return DeadLetter(message_id and message_id.decode(), body, pairs, headers["x-inbox-reason"].decode())


class Nats(Adapter):
    name = "nats"
    api = "async"
    broker: ClassVar = {"kind": "nats", "client": "faststream"}
    unsupported: ClassVar = {
        Feature.NULL_BODY: "a payload can be empty, but not null",
        Feature.INTEGER_HEADERS: "a header's value is text",
    }
    # Leave room for a busy machine to renew in time.
    lock_seconds = 2
    changes = (
        Change(
            "_core/brokers/nats/settings", "ack_wait_seconds: float = 30", f"ack_wait_seconds: float = {lock_seconds}"
        ),
    )

    def server(self):
        return private_server()

    @contextmanager
    def source(self, server):
        server.set_permissions()
        with closing(PlainClient(server.port)) as client:
            yield Stream(server, client)


ADAPTERS = [Nats()]
