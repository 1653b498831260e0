"""Entry points without startup checks warn about `binds` that omit `Marker`, and still start."""

import re

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from tests.runtime.application.binds import FIX
from tests.runtime.application.conftest import module
from tests.runtime.caller.application import Base
from tests.support.generated import generated

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\ndead_letters: true\n"
LAMBDA = "broker: {kind: sqs, client: lambda}\nproducer: eventbridge"


def transport_for(lines):
    return module(generated(f"{SPEC}{lines}\n"), "transport")


def assert_one_warning(caplog):
    (record,) = (record for record in caplog.records if "binds" in record.getMessage())
    assert record.levelname == "WARNING"
    assert re.search(FIX, record.getMessage())


@pytest.fixture
def engine():
    return sa.create_engine("sqlite://")


@pytest.fixture
def unbound(engine):
    sessions = sessionmaker(binds={Base: engine})
    yield sessions
    sessions.configure(bind=engine)  # the fork hooks of tasks and routes outlive the test


def test_celery_checks_the_factory_as_it_is_when_the_worker_starts(unbound, engine, caplog):
    celery = pytest.importorskip("celery")
    app = celery.Celery(broker="memory://", set_as_current=False)
    transport_for("broker: {kind: celery, client: celery}").add_tasks(app, unbound)
    unbound.configure(bind=engine)
    app.WorkController(pool="threads")
    assert "binds" not in caplog.text
    unbound.configure(bind=None)
    app.WorkController(pool="threads")
    assert_one_warning(caplog)


@pytest.mark.parametrize("api", ["sync", "async"])
def test_dramatiq_warns_when_the_worker_starts(api, unbound, caplog):
    dramatiq = pytest.importorskip("dramatiq")
    broker = pytest.importorskip("dramatiq.brokers.stub").StubBroker(middleware=[])
    if api == "async":
        unbound = async_sessionmaker(binds={Base: create_async_engine("sqlite+aiosqlite://")})
    transport_for(f"api: {api}\nbroker: {{kind: dramatiq, client: dramatiq}}").add_actors(broker, unbound)
    assert "binds" not in caplog.text
    worker = dramatiq.Worker(broker, worker_threads=1, worker_timeout=50)
    worker.start()
    worker.stop()
    assert_one_warning(caplog)


@pytest.mark.parametrize(("client", "lines"), [("fastapi", ""), ("flask", "app: {context: 'not_imported:context'}")])
def test_building_the_routes_warns(client, lines, unbound, caplog):
    pytest.importorskip(client)
    transport_for(f"broker: {{kind: webhook, client: {client}}}\n{lines}").webhooks(unbound)
    assert_one_warning(caplog)


@pytest.mark.parametrize("is_scoped", [False, True], ids=["sessionmaker", "scoped"])
def test_building_the_lambda_handler_warns(is_scoped, unbound, caplog):
    transport_for(LAMBDA).sqs_handler("credit", scoped_session(unbound) if is_scoped else unbound)
    assert_one_warning(caplog)


def test_factories_that_may_work_are_left_alone(engine, unbound, caplog):
    calls = []

    class Routing(Session):
        def get_bind(self, *arguments, **options):
            calls.append("get_bind")
            return super().get_bind(*arguments, **options)

    class NeedsRequest(Session):
        def __init__(self, **options):
            raise LookupError("no current tenant")

    def function():
        calls.append("function")
        return unbound()

    marker = generated(f"{SPEC}{LAMBDA}\n").Marker
    for sessions in (
        sessionmaker(),
        sessionmaker(engine, binds={Base: engine}),
        sessionmaker(binds={marker: engine}),
        sessionmaker(binds={Base: engine}, class_=Routing),
        sessionmaker(binds={Base: engine}, class_=NeedsRequest),
        function,
    ):
        transport_for(LAMBDA).sqs_handler("credit", sessions)
    assert (caplog.records, calls) == ([], [])
