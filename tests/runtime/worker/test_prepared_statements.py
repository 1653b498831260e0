"""On psycopg, the worker compiles a statement once, but keeps none on the server, where it could become stale."""

import asyncio
from importlib import import_module
from uuid import uuid4

import pytest
from sqlalchemy import text
from sqlalchemy.engine.interfaces import CacheStats
from sqlalchemy.ext.asyncio import async_sessionmaker
from sqlalchemy.orm import sessionmaker

from tests.runtime.worker.specs import POSTGRESQL_SPEC
from tests.support.command_line import command_engine
from tests.support.generated import generated


@pytest.fixture(params=["sync", "async"])
def deliver(request, admin, monkeypatch):
    """Yield a function that delivers a new message to a handler, and returns the worker's decision."""
    is_async = request.param == "async"
    package = generated(f"{POSTGRESQL_SPEC}api: {request.param}\n").__name__
    deliveries = import_module(f"{package}.deliveries")
    engine = command_engine(import_module(package), admin.engine.url, concurrency=1)
    sessions = async_sessionmaker(engine) if is_async else sessionmaker(engine)

    with asyncio.Runner() as runner:
        finish = runner.run if is_async else lambda result: result

        def deliver(handler):
            def handle(session, _message):
                return session.run_sync(handler) if is_async else handler(session)

            monkeypatch.setattr(import_module(f"{package}.handlers.credit"), "handle", handle)
            delivery = import_module(f"{package}.decoding").Delivery(b"{}", {"message_id": str(uuid4())})
            return finish(deliveries.handle(sessions, "credit", delivery))

        yield deliver
        finish(engine.dispose())


def test_a_widened_column_gets_the_whole_value(admin, deliver):
    def insert(session):
        session.execute(text("INSERT INTO invoices VALUES (:due)"), {"due": "2030-01-02 03:04:05"})

    admin.execute(text("CREATE TABLE invoices (due date)"))
    for _ in range(10):
        deliver(insert)
    admin.execute(text("TRUNCATE invoices; ALTER TABLE invoices ALTER due TYPE timestamp"))

    deliver(insert)
    assert admin.scalar(text("SELECT due::text FROM invoices")) == "2030-01-02 03:04:05"


def test_a_changed_result_type_does_not_count_against_the_message(admin, deliver):
    def read_accounts(session):
        session.connection().connection.driver_connection.prepare_threshold = 5  # as on the application's own engine
        session.execute(text("SELECT * FROM accounts"))

    admin.execute(text("CREATE TABLE accounts (id integer)"))
    for _ in range(10):
        deliver(read_accounts)
    admin.execute(text("ALTER TABLE accounts ADD COLUMN name text"))

    decision = deliver(read_accounts)
    assert decision.action.name == "BACK_OFF"
    assert decision.headers["x-inbox-failures"] == 0
    assert deliver(read_accounts).action.name == "ACKNOWLEDGE"


def test_the_claim_is_compiled_once(admin):
    claim = generated(f"{POSTGRESQL_SPEC}api: sync\n").runtime.INBOX.backends["postgresql"].claim
    admin.execute(claim, {"message_id": uuid4(), "consumer": "credit"})
    second = admin.execute(claim, {"message_id": uuid4(), "consumer": "credit"})
    assert second.context.cache_hit is CacheStats.CACHE_HIT
