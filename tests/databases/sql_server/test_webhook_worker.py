"""A webhook's stored requests on SQL Server."""

import json
from importlib import import_module

import pytest
from sqlalchemy import select

from tests.databases.sql_server.deliveries import SPEC, apply
from tests.support.generated import generated

WITH_WORKER = f"{SPEC}broker: {{kind: webhook, client: fastapi, worker: true}}\ndead_letters: true\n"


@pytest.fixture
def bench_package():
    return generated(WITH_WORKER)


def test_a_request_is_stored_leased_retried_and_deleted(bench, monkeypatch):
    def module(name):
        return import_module(f"{bench.package.__name__}.{name}")

    sessions, message = bench.sessions(), bench.message()
    worker, queue = module("worker"), module("dead_letters").REQUESTS
    subscription = module("_core.worker.protocol").Subscription(worker.WORKER, "credit", "requests", "", False, None)
    receiver = worker._new_receiver(subscription)
    receiver.sessions = sessions
    body = json.dumps({"message_id": message}).encode()
    request = module("_core.webhooks.requests").Request.of("credit", "POST", (), body)
    assert module("transport")._new_endpoint(sessions).receive(request).status == 204

    def attempt(handler):
        monkeypatch.setattr(module("handlers.credit"), "handle", handler)
        (leased,) = receiver.receive(10, 0)
        receiver.renew([leased])
        assert (leased.delivery.body, receiver.receive(10, 0)) == (body, [])
        return leased, module("deliveries").handle(sessions, "credit", leased.delivery)

    leased, decision = attempt(lambda session, _: 1 / 0)
    assert decision.is_retry
    receiver.retry(leased, decision._replace(delay=0))
    leased, decision = attempt(lambda session, _: apply(session, message))
    receiver.acknowledge([leased])
    with sessions() as session:
        rows = session.scalars(select(queue.letters.column.id)).all()
    assert (decision.action.name, rows, bench.count(message)) == ("ACKNOWLEDGE", [], (1, 1))
