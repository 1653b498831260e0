"""Celery and Dramatiq, whose own workers call the transport."""

import json
from contextlib import closing, contextmanager, nullcontext
from importlib import import_module
from typing import ClassVar
from uuid import uuid4

import pytest
import redis

from tests.brokers.contract.adapter import Adapter, Feature, Source
from tests.brokers.contract.adapters import redis as redis_adapter
from tests.brokers.transport import rabbitmq_node
from tests.brokers.transport.fault_proxy import fault_proxy

pytest.importorskip("celery")
pytest.importorskip("dramatiq")

BODY_FEATURES = (Feature.EMPTY_BODY, Feature.NULL_BODY, Feature.BINARY_BODY, Feature.MALFORMED_BODY)


class TaskSource(Source):
    """A queue that the framework's own producer writes to."""

    timeout_options: str
    max_body_size: int

    def __init__(self, server, queue):
        self.name = queue.name
        self.url = queue.url
        self._server = server
        self._queue = queue

    def publish(self, message):
        self._queue.put(message.id, [], json.loads(message.body), headers=dict(message.headers))

    def publish_largest(self, message_id, prefix):
        """Pad an argument. A malformed body never reaches a task, so a failing task replaces it."""
        try:
            fields = json.loads(prefix)
        except ValueError:
            fields = {"id": message_id, "behavior": "fail"}
        unpadded_size = self._queue.body_size(message_id, {**fields, "padding": ""})
        fields["padding"] = " " * (self.max_body_size - unpadded_size)
        self._queue.put(message_id, [], fields)
        return json.dumps(fields).encode()

    def publish_as_other_client(self, message):
        self._queue.put_as_other_client(message.id, json.loads(message.body))

    @contextmanager
    def proxied(self):
        with fault_proxy(self.url) as proxy:
            yield f"{proxy.over(self.url)}?{self.timeout_options}", proxy


class RabbitSource(TaskSource):
    timeout_options = "heartbeat=2"
    max_body_size = rabbitmq_node.MAX_BODY_SIZE

    def is_settled(self):
        # Read the queues twice, because a message may move between two readings.
        names = ", ".join(f'<<"{self.name}{suffix}">>' for suffix in ("", ".DQ", ".XQ") * 2)
        total = self._server.evaluate(f"""
            lists:sum([
                Count || Name <- [{names}],
                {{ok, Queue}} <- [rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, Name))],
                {{messages, Count}} <- rabbit_amqqueue:info(Queue, [messages])
            ])""")
        return total == "0"

    def least_privilege_url(self):
        user = uuid4().hex
        own = f"^{self.name}"
        self._server.evaluate(f"""
            ok = rabbit_auth_backend_internal:add_user(<<"{user}">>, <<"password">>, <<"test">>),
            ok = rabbit_auth_backend_internal:set_permissions(
                <<"{user}">>, <<"/">>, <<"{own}">>, <<"{own}|^amq.default$">>, <<"{own}">>, <<"test">>)""")
        return self.url.replace("guest:guest", f"{user}:password")


class RedisSource(TaskSource):
    timeout_options = "socket_timeout=2&retry_on_timeout=true"
    max_body_size = redis_adapter.MAX_BODY_SIZE

    def is_settled(self):
        return self._queue.count() == 0

    @contextmanager
    def rejecting_settlement(self):
        with closing(redis.Redis.from_url(self.url)) as client:
            client.execute_command("ACL", "SETUSER", "default", "-srem")
            try:
                yield
            finally:
                client.execute_command("ACL", "SETUSER", "default", "+srem")

    def least_privilege_url(self):
        with closing(redis.Redis.from_url(self.url)) as client:
            client.execute_command("ACL", "SETUSER", self.name, "on", ">password", f"~{self.name}*", "+@all", "-@admin")
        return self.url.replace("://", f"://{self.name}:password@")


class TaskQueue(Adapter):
    unsupported: ClassVar = {
        **dict.fromkeys(BODY_FEATURES, "the framework parses the body before it calls a task"),
        Feature.MISSING_ID: "the framework gives every message an id",
        Feature.REPEATED_HEADERS: "the framework's headers are a mapping",
        Feature.BROKER_DEAD_LETTERS: "the framework does not keep dead letters permanently",
        Feature.LOCK_RENEWAL: "a task has no lock to renew",
        Feature.ORDERING: "later tasks run while an earlier one waits for its retry",
        Feature.BATCHES: "the framework passes one message at a time",
        Feature.SHARED_STREAM: "a message is addressed to one task",
        Feature.RUN_COMMAND: "the framework owns the process",
    }
    source_class = RabbitSource

    def __init__(self, framework):
        self.name = f"{framework}-{self.api}"
        self.broker = {"kind": framework, "client": framework}
        self._module = f"tests.brokers.transport.{framework}_worker"
        self.unsupported = dict(self.unsupported)
        if self.source_class is RabbitSource:
            self.unsupported[Feature.REJECTED_SETTLEMENT] = "basic.ack has no reply"
        if framework == "dramatiq":
            self.constants = {"_core/brokers/dramatiq/actors._RETRY_SECONDS": 0.05}
            self.unsupported[Feature.BINARY_HEADERS] = "a message's options are JSON values"
        if framework == "celery":
            self.constants = {"_core/brokers/celery/tasks._MIN_DELAY_SECONDS": 0.05}
            self.preload = ("celery.apps.worker", "celery.concurrency.prefork", "celery.worker.consumer")

    def server(self):
        return nullcontext(rabbitmq_node.private_node(3))

    def url_of(self, server):
        return server.url

    @contextmanager
    def source(self, server):
        with import_module(self._module).messages(self.url_of(server), engine=None) as queue:
            yield self.source_class(server, queue)

    def command(self, launch):
        arguments = [launch.source.name, "--package", launch.package]
        arguments += ["--url", launch.database_url]
        arguments += ["--broker", launch.broker_url]
        arguments += ["--health-file", str(launch.health_file)]
        arguments += ["--concurrency", str(launch.concurrency)]
        return self._module, arguments


class AsyncOnRedis(TaskQueue):
    api = "async"
    source_class = RedisSource

    def server(self):
        return redis_adapter.Redis().server()

    def url_of(self, server):
        return f"redis://127.0.0.1:{server}/0"


ADAPTERS = [TaskQueue("celery"), TaskQueue("dramatiq"), AsyncOnRedis("dramatiq")]
