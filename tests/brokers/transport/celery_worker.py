"""A Celery worker for the generated tasks, and a producer for its queue."""

import importlib
import json
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from amqp.exceptions import ChannelError
from celery import Celery, signals
from redis import Redis
from sqlalchemy import Engine, create_engine
from sqlalchemy.orm import sessionmaker

from tests.brokers.transport.frameworks import Messages, arguments, spec

SPEC = spec("celery")
# On Redis, redeliver a lost worker's tasks after 3 seconds instead of an hour.
QUICK_RECOVERY = {
    "visibility_timeout": 3,
    "unacked_restore_interval": 1,
    "unacked_restore_throttle": 1,
    "unacked_mutex_expire": 3,
}


def application(broker: str, queue: str) -> Celery:
    """Return an application with a private queue and private Redis keys."""
    broker, _, heartbeat = broker.partition("?heartbeat=")
    app = Celery("shop", broker=broker, set_as_current=False)
    app.conf.update(
        broker_heartbeat=int(heartbeat or 120),
        task_default_queue=queue,
        event_exchange=f"{queue}-events",
        worker_enable_remote_control=False,
        worker_lost_wait=0.1,
        broker_connection_retry_on_startup=True,
        broker_transport_options=(
            {"global_keyprefix": f"{queue}-", **QUICK_RECOVERY} if broker.startswith("redis") else {}
        ),
    )
    return app


@contextmanager
def unreachable_backend() -> Iterator[dict[str, Any]]:
    """Yield settings that record each task's start in a result backend that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield {
            "task_track_started": True,
            "result_backend": "redis://{}:{}".format(*reserved.getsockname()),
            "result_backend_transport_options": {"retry_policy": {"max_retries": 0}},
        }


def main() -> int:
    """Run a worker until SIGTERM."""
    options = arguments()
    sessions = sessionmaker(create_engine(options.url))
    app = application(options.broker, options.queue)
    app.conf.update(options.settings)
    importlib.import_module(f"{options.package}.transport").add_tasks(app, sessions)
    signals.worker_ready.connect(lambda **_: Path(options.health_file).touch(), weak=False)
    worker = app.Worker(
        concurrency=options.concurrency,
        time_limit=options.time_limit,
        without_mingle=True,
        without_gossip=True,
        without_heartbeat=True,  # Celery would wait forever to close a silent event connection
        loglevel="INFO",
    )
    worker.start()
    return int(worker.exitcode or 0)


class Tasks(Messages):
    """A queue of tasks."""

    def __init__(self, url: str, engine: Engine) -> None:
        super().__init__(url, engine)
        self.app = application(url, self.name)
        self._channel: Any = self.app.connection_for_write().default_channel
        self._redis: Any = Redis.from_url(url) if url.startswith("redis") else None

    def put(self, message_id: str, args: list[str], fields: dict[str, Any], **options: Any) -> None:
        self.app.send_task("orders.credit", args, fields, task_id=message_id, **options)

    def put_as_other_client(self, message_id, fields):
        """Use version 1 of the message protocol, which has no headers."""
        body = {"id": message_id, "task": "orders.credit", "args": [], "kwargs": fields}
        with self.app.producer_or_acquire() as producer:
            producer.publish(body, routing_key=self.name, declare=[self.app.amqp.default_queue])

    def body_size(self, message_id, fields):
        return len(json.dumps(self.app.amqp.as_task_v2(message_id, "orders.credit", [], fields).body))

    def count(self) -> int:
        """Count the waiting tasks, and on Redis also those in flight."""
        waiting = self._redis.hlen(f"{self.name}-unacked") if self._redis else 0
        with suppress(ChannelError):  # Redis has no empty queues
            waiting += self._channel.queue_declare(self.name, passive=True).message_count
        return int(waiting)

    def take(self) -> list[dict[str, Any]]:
        """Remove all tasks, and return their headers."""
        taken = []
        while message := self._channel.basic_get(self.name, no_ack=True):
            taken.append(self._channel.message_to_python(message).headers)
        return taken

    def delete(self) -> None:
        self._channel.queue_delete(self.name)
        for exchange in (self.name, f"{self.name}-events"):
            self._channel.exchange_delete(exchange)
        if self._redis:
            self._redis.delete(self.name, *self._redis.keys(f"{self.name}*"))


@contextmanager
def messages(url: str, engine: Engine) -> Iterator[Tasks]:
    made = Tasks(url, engine)
    try:
        yield made
    finally:
        made.delete()
