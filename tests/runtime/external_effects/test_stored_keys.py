"""A claim keeps the idempotency key of its first attempt, and tenants do not share keys."""

from uuid import uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.external_effects.harness import ExternalInbox, Ledger
from tests.runtime.external_effects.open_claims import failing
from tests.runtime.external_effects.stored_keys import PER_TENANT, RELEASED_KEY, stored_key, update_markers
from tests.support.databases import database
from tests.support.features import claim_and_work
from tests.support.generated import generated

KEY_TYPES = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {a: uuid, b: string(9), c: bytes(9), d: bigint, e: digest}
consumers: {park: {effect: external, lease: 1m}}
broker: {kind: none}
"""


def test_the_key_survives_a_change_of_the_message_key(inbox):
    inbox.outcome_of("retry", "a", failing(inbox, ValueError()))
    update_markers(inbox, message_id="b")
    assert inbox.outcome_of("retry", "b") == "PROCESSED"
    assert inbox.ledger.keys("b") == [RELEASED_KEY]


@pytest.mark.parametrize("on", ["sqlite", "postgresql", "mariadb", "mysql"])
def test_sweep_stores_the_key_that_the_handler_got(on, tmp_path):
    package = generated(KEY_TYPES)
    key = package.MessageKey(a=uuid4(), b="é", c=b"\xff", d=7, e="text")
    with skip_without_server(), database(on, package, tmp_path) as engine:
        inbox = ExternalInbox(package, engine, Ledger(tmp_path / "ledger"))
        claim_and_work(package, sessionmaker(engine), "park", key, "a", inbox.work)
        update_markers(inbox, claim_idempotency_key=None, state="parked")
        package.sweep(sessionmaker(engine))
        assert inbox.ledger.keys("a") == [stored_key(inbox)]


def test_postgresql_tenants_get_different_keys(postgresql_url, tmp_path):
    package = generated(PER_TENANT)
    ledger = Ledger(tmp_path / "ledger")
    url = postgresql_url.set(drivername="postgresql+psycopg")
    for tenant in ("acme", "globex"):
        translated = create_engine(url).execution_options(schema_translate_map={None: tenant})
        by_path = create_engine(url, connect_args={"options": f"-csearch_path=public,{tenant}"})
        with translated.begin() as connection:
            connection.exec_driver_sql(f"CREATE SCHEMA {tenant}")
            package.models.Base.metadata.create_all(connection)
        for engine in (translated, by_path):
            inbox = ExternalInbox(package, engine, ledger)
            assert inbox.outcome_of("retry", "a") == "PROCESSED"
            inbox.forget()
            engine.dispose()
    acme, acme_by_path, globex, globex_by_path = ledger.keys("a")
    assert acme == acme_by_path != globex == globex_by_path


@pytest.mark.parametrize("on", ["postgresql", "mariadb"])
def test_a_claim_without_a_stored_key_does_not_gain_the_tenant(inbox_on, on):
    inbox = inbox_on(on, generated(PER_TENANT))
    inbox.outcome_of("retry", "a", failing(inbox, ValueError()))
    assert stored_key(inbox) not in (None, RELEASED_KEY)
    update_markers(inbox, claim_idempotency_key=None)
    inbox.sweep()
    assert stored_key(inbox) == RELEASED_KEY
    update_markers(inbox, claim_idempotency_key=None)
    assert inbox.outcome_of("retry", "a") == "PROCESSED"
    assert inbox.ledger.keys("a")[-1] == stored_key(inbox) == RELEASED_KEY
