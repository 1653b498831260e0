"""The outbox's Celery publisher, with an application's own app and tasks, on RabbitMQ and Redis."""

import os
import sys
from contextlib import closing, suppress

import pytest
from celery import Celery
from kombu import Exchange, Queue

from inboxgen.runtime.brokers.celery.relay import publisher as celery_publisher
from inboxgen.runtime.brokers.celery.relay.app import default_app, load_app
from inboxgen.runtime.claims.errors import AtomicityError
from inboxgen.runtime.deliveries.decisions import Unreachable, Unusable
from inboxgen.runtime.outbox.reasons import REJECTED
from tests.brokers.contract.publishing import CELERY, CELERY_APP, SECRET, BlockingPublisher, outgoing
from tests.brokers.contract.service import Worker
from tests.brokers.transport.celery_worker import messages
from tests.brokers.transport.fault_proxy import fault_proxy
from tests.brokers.transport.rabbitmq_node import MAX_BODY_SIZE
from tests.brokers.transport.redis import URL as REDIS_URL
from tests.brokers.transport.workers import TIMEOUT_SECONDS, wait_until

pytestmark = [pytest.mark.adapters(CELERY), pytest.mark.filterwarnings(r"ignore:\s*The 'queue' task attribute")]
on_both_brokers = pytest.mark.parametrize("broker", ["rabbitmq", "redis"])
SHOP = "tests.brokers.contract.celery_shop"


@pytest.fixture
def broker():
    return "rabbitmq"


@pytest.fixture
def queue(source, broker):
    """The app's default queue."""
    with messages(REDIS_URL if broker == "redis" else source.url, engine=None) as created:
        yield created


@pytest.fixture
def app(queue, monkeypatch, tmp_path):
    monkeypatch.setenv("CONTRACT_BROKER_URL", queue.url)
    monkeypatch.setenv("CONTRACT_QUEUE", queue.name)
    monkeypatch.setenv("CONTRACT_RESULT_BACKEND", f"file://{tmp_path}")
    for module in ("app", "tasks"):
        sys.modules.pop(f"{SHOP}.{module}", None)
    return load_app(CELERY_APP)


def publisher_of(app, url=None):
    return closing(BlockingPublisher(celery_publisher.CeleryPublisher(url, app)))


def next_task_id(app, queue_name):
    with app.connection_for_read() as connection:
        return Queue(queue_name)(connection.default_channel).get(no_ack=True).headers["id"]


@on_both_brokers
def test_tasks_go_to_their_own_queue_their_route_or_the_default_queue(app, queue):
    with publisher_of(app) as publisher:
        for task, suffix in {"shop.mail": "-mail", "shop.routed": "-routed", "shop.other": ""}.items():
            message = outgoing(task)
            assert publisher.send(message) == [None]
            assert next_task_id(app, queue.name + suffix) == message.id


def test_without_an_app_tasks_go_to_celerys_default_queue(queue):
    message = outgoing("shop.mail")
    app = default_app()

    @app.task(shared=False)
    def imported():
        """Stand for a shared task in a module that the relay has imported."""

    with publisher_of(app, queue.url) as publisher:
        assert publisher.send(message) == [None]
    assert next_task_id(queue.app, "celery") == message.id


@on_both_brokers
def test_existing_task_runs_and_no_header_overrides_celerys(app, resources, tmp_path):
    reserved = {"task": "shop.other", "eta": "soon", "compression": "none", "is_eager": "yes"}
    message = outgoing("shop.mail", headers={"tenant": "ü", **reserved})
    with publisher_of(app) as publisher:
        assert publisher.send(message) == [None]
    log = tmp_path / "worker.log"
    variables = {name: value for name, value in os.environ.items() if name.startswith("CONTRACT_")}
    process_id = resources.forks.start(f"{SHOP}.worker", [], log, variables=variables)
    try:
        result = app.AsyncResult(message.id).get(TIMEOUT_SECONDS, interval=0.05)
    finally:
        Worker(resources.forks, process_id, log, health_file=None).kill()
    assert result["note"] == SECRET
    assert result["headers"].items() >= {"tenant": "ü", "type": "Noted"}.items()


def test_fields_that_the_task_does_not_take_stay_in_the_outbox(app):
    with publisher_of(app) as publisher:
        [error] = publisher.send(outgoing("shop.mail", card=SECRET))
    assert "unexpected keyword argument 'card'" in error


def test_task_that_the_app_lacks_stays_in_the_outbox_until_it_has_a_route(app, queue):
    """The app's worker would discard it. The router decides by the task's arguments."""

    def route(name, args, kwargs, options, task=None):
        return {"queue": queue.name} if kwargs["note"] == "elsewhere" else None

    app.conf.task_routes = [route]
    with publisher_of(app) as publisher:
        [error] = publisher.send(outgoing("mail"))
        assert "celery_app lacks this task" in error and "task_routes" in error
        assert publisher.send(outgoing("mail", note="elsewhere")) == [None]
    assert [headers["task"] for headers in queue.take()] == ["mail"]


def test_app_without_tasks_sends_any_task(queue):
    """Such an app only holds settings, such as those for TLS."""
    app = Celery(broker=queue.url, set_as_current=False, task_default_queue=queue.name)
    for name in [name for name in app.tasks if not name.startswith("celery.")]:  # shared by another test's module
        app.tasks.unregister(name)
    with publisher_of(app) as publisher:
        assert publisher.send(outgoing("shop.mail")) == [None]
    assert [headers["task"] for headers in queue.take()] == ["shop.mail"]


def test_each_rejection_fails_its_own_task(app, queue):
    full = Queue(f"{queue.name}-full", queue_arguments={"x-max-length": 0, "x-overflow": "reject-publish"})
    topic = Queue(f"{queue.name}-topic", Exchange(f"{queue.name}-topic", "topic"), "bound")
    app.conf.task_routes = {"full": {"queue": full}, "unbound": {"queue": topic, "routing_key": "unbound"}}
    with publisher_of(app) as publisher:
        assert "NO_ROUTE" in publisher.send(outgoing("unbound"))[0]
        assert publisher.send(outgoing("full")) == [REJECTED]
        assert "max size" in publisher.send(outgoing("shop.other", note="x" * MAX_BODY_SIZE))[0]
        assert publisher.send(outgoing("shop.other")) == [None]
    assert [headers["task"] for headers in queue.take()] == ["shop.other"]


@pytest.mark.parametrize(
    ("broker", "task"), [("rabbitmq", "shop.other"), ("rabbitmq", "shop.routed"), ("redis", "shop.other")]
)
def test_silent_connection_is_replaced(app, queue, task, monkeypatch):
    """The routed task meets the silence while it declares its queue, and the other one while it is published."""
    monkeypatch.setattr(celery_publisher, "CONFIRM_SECONDS", 1)
    monkeypatch.setattr(celery_publisher, "_CHECK_SECONDS", 600)  # so that the task meets the silence
    for option in ("read_timeout", "socket_timeout"):
        monkeypatch.setitem(celery_publisher._TRANSPORT_OPTIONS, option, 1)

    def can_send():
        with suppress(Unusable):  # a busy machine can exceed the short timeouts
            return publisher.send(outgoing("shop.other")) == [None]

    with fault_proxy(queue.url) as proxy, publisher_of(app, proxy.over(queue.url)) as publisher:
        wait_until(can_send, "the first task")
        proxy.silence()
        assert "time" in publisher.send(outgoing(task))[0].lower()
        with proxy.outage(), pytest.raises(Unreachable, match="cannot connect to Celery's broker"):
            publisher.open()
        wait_until(can_send, "a new connection")


@on_both_brokers
def test_idle_publisher_notices_an_outage(app, queue, monkeypatch):
    monkeypatch.setattr(celery_publisher, "_CHECK_SECONDS", 0)
    with fault_proxy(queue.url) as proxy, publisher_of(app, proxy.over(queue.url)) as publisher:
        publisher.open()
        with proxy.outage(), pytest.raises(Unreachable, match="cannot connect to Celery's broker"):
            wait_until(publisher.open, "the outage to be noticed", 10)
        assert publisher.send(outgoing("shop.other")) == [None]


def test_failover_url_is_used(app, queue):
    with fault_proxy(queue.url) as proxy, proxy.outage():
        app.conf.broker_url = [proxy.over(queue.url), queue.url]
        with publisher_of(app) as publisher:
            assert publisher.send(outgoing("shop.other")) == [None]
        assert proxy.rejected


def test_unusable_app_is_explained(app):
    with pytest.raises(AtomicityError, match=r"cannot import outbox\.celery_app"):
        load_app(f"{SHOP}.app:missing")
    with pytest.raises(Unusable, match="must be a Celery app, got str"):
        load_app(f"{SHOP}.app:QUEUE")
    with pytest.raises(Unusable, match="has no broker_url"):
        publisher_of(default_app())
    with pytest.raises(Unusable, match="not valid for Celery"), publisher_of(app, "unknown://") as publisher:
        publisher.open()
    app.conf.task_always_eager = True
    with pytest.raises(Unusable, match="has task_always_eager"):
        load_app(CELERY_APP)
