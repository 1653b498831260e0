"""Senders that read the replies to their messages. Each can be the broker of a `Service`."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import celery
import httpx

from tests.brokers.own_loop.harness import WAIT_SECONDS, edited
from tests.brokers.own_loop.rabbitmq import quorum_queue
from tests.brokers.transport import rabbitmq
from tests.brokers.transport.servers import server_url

# The example's task, which returns what `credit` returns, in two processes of the default pool.
CELERY_TASK = edited("on_celery.py", "  credit(event)", "  return credit(event)")
CELERY_WORKER = """
import os

from on_celery import app

app.conf.update(result_backend=os.environ["RESULTS"], worker_enable_remote_control=False)
app.worker_main(["worker", "--concurrency=2", "--without-mingle", "--without-gossip", "--without-heartbeat"])
"""


@contextmanager
def task_sender():
    """Enqueue tasks for `CELERY_WORKER`. The replies are their results."""
    url = server_url("rabbitmq4")
    with (
        rabbitmq.queue(url, **{"x-queue-type": "classic"}) as queue,
        TemporaryDirectory() as folder,
        celery.Celery(broker=url, backend=f"file://{folder}", set_as_current=False) as app,
    ):
        app.conf.update(task_default_queue=queue.name, broker_transport_options={"confirm_publish": True})
        tasks = []
        try:
            yield SimpleNamespace(
                settings={"BROKER_URL": url, "SOURCE": queue.name, "RESULTS": f"file://{folder}"},
                publish=lambda body: tasks.append(app.send_task("on_celery.receive", [json.loads(body)])),
                replies=lambda: [task.result for task in tasks if task.successful()],
            )
        finally:
            queue.connection.channel().exchange_delete(queue.name)


@contextmanager
def message_sender():
    """Publish to a queue. The replies are the messages in the queue `REPLIES`, with `None` for an empty one."""
    with quorum_queue() as requests, rabbitmq.queue(server_url("rabbitmq4")) as responses:
        channel = responses.connection.channel()
        received = []

        def replies():
            while (body := channel.basic_get(responses.name, auto_ack=True)[2]) is not None:
                received.append(json.loads(body) if body else None)
            return list(received)

        settings = requests.settings | {"REPLIES": responses.name}
        yield SimpleNamespace(settings=settings, publish=requests.publish, replies=replies)


@contextmanager
def request_sender():
    """Post to the Unix socket `SOURCE`, and retry until the status is 200. The replies are those responses."""
    is_closed = threading.Event()
    received = []

    def post(body):
        with httpx.Client(transport=httpx.HTTPTransport(uds=path), timeout=WAIT_SECONDS) as client:
            while not is_closed.wait(0.05):
                with suppress(httpx.TransportError):
                    response = client.post("http://localhost/", json=json.loads(body))
                    if response.status_code == 200:
                        received.append(response.json())
                        return

    # The path of pytest's folder can be too long for a socket.
    with TemporaryDirectory() as folder, ThreadPoolExecutor(2) as threads:
        path = str(Path(folder, "http"))
        try:
            yield SimpleNamespace(
                settings={"BROKER_URL": "", "SOURCE": path},
                publish=lambda body: threads.submit(post, body),
                replies=lambda: list(received),
            )
        finally:
            is_closed.set()
