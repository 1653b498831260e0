"""Envelopes in the dead-letter table, old records, and the worker's engine."""

from datetime import UTC, datetime, timedelta
from decimal import Decimal
from importlib import import_module
from uuid import UUID

import pytest
from sqlalchemy import make_url, select
from sqlalchemy.orm import sessionmaker

from tests.runtime.worker.specs import DELIVERIES_SPEC
from tests.support import shop
from tests.support.command_line import command_engine
from tests.support.databases import database
from tests.support.generated import generated


def module(name):
    return import_module(f"{generated(DELIVERIES_SPEC).__name__}.{name}")


@pytest.fixture
def engine(tmp_path, monkeypatch):
    def credit(session, message):
        session.execute(shop.credit("m"))

    monkeypatch.setattr(module("handlers.credit"), "handle", credit)
    with database("sqlite", generated(DELIVERIES_SPEC), tmp_path, "wal") as engine:
        yield engine


def letters(engine):
    with engine.connect() as connection:
        return connection.execute(select(module("dead_letters").LETTERS.table)).mappings().all()


@pytest.mark.parametrize("body", [None, b"", b"\xff"])
def test_replay_sees_the_same_delivery_without_credentials(engine, body):
    now = datetime.now(UTC)
    pairs = (("trace", b"\xff"), ("trace", "text"), ("null", None), ("price", Decimal("1.10")))
    origin = module("_core.decoding.envelope").Origin("orders", 2, 7, now)
    envelope = module("_core.decoding.envelope").Envelope(
        body, pairs, {"id": UUID(int=1), "at": now}, b"\0", origin, 3, "2"
    )
    headers = {"message_id": "m", "x-inbox-envelope": {"envelope": "the producer's"}}
    sent = envelope._replace(headers=(*pairs, ("Authorization", "confidential")))
    module("deliveries").handle(sessionmaker(engine), "credit", module("decoding").Delivery.of(sent, headers))
    (letter,) = letters(engine)
    replayed = module("_core.dead_letters.commands.replay_steps").delivery_of(letter)
    assert replayed == (body or b"", headers, 0)
    assert replayed.envelope == envelope


def test_an_old_record_needs_a_marker_or_a_backfill(engine):
    def deliver(days, *ids, **options):
        origin = module("_core.decoding.envelope").Origin(timestamp=datetime.now(UTC) - timedelta(days))
        envelope = module("_core.decoding.envelope").Envelope(b"{}", origin=origin)
        batch = [module("decoding").Delivery.of(envelope, {"message_id": message_id}) for message_id in ids]
        list(module("deliveries").handle_all(sessionmaker(engine), "credit", batch, **options))
        return shop.count_credits(engine, "m"), len(letters(engine))

    assert deliver(29, "known") == (1, 0)
    assert deliver(31, "known", "unknown") == (1, 1)
    assert "--backfill" in letters(engine)[0]["error"]
    assert letters(engine)[0]["error_class"] == f"{generated(DELIVERIES_SPEC).__name__}.old_records.OlderThanRetention"
    assert deliver(31, "known", "backfilled", backfill=True) == (2, 1)


@pytest.mark.parametrize(
    ("driver", "query", "expected"),
    [
        ("psycopg", {}, "30s"),
        ("psycopg2", {}, "30s"),
        ("pg8000", {}, "30s"),
        ("psycopg", {"options": "-c lock_timeout=2s"}, "2s"),
    ],
)
def test_the_workers_engine_has_a_pool_and_a_lock_timeout(postgresql_url, driver, query, expected):
    pytest.importorskip(driver)
    url = make_url(postgresql_url).set(drivername=f"postgresql+{driver}").update_query_dict(query)
    engine = command_engine(generated(DELIVERIES_SPEC), url.render_as_string(hide_password=False), concurrency=40)
    for _ in range(2):  # the setting must survive the pool's rollback
        with engine.connect() as connection:
            assert connection.exec_driver_sql("SHOW lock_timeout").scalar() == expected
    assert engine.pool.size() == 40
    engine.dispose()
