"""Waiting dead letters and open claims across the migrations and releases of one tree."""

import shutil
from importlib import import_module
from uuid import uuid4

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.generator.changes.databases import url_of
from tests.runtime.external_effects.harness import ExternalInbox, Ledger
from tests.runtime.external_effects.open_claims import failing
from tests.runtime.external_effects.stored_keys import PER_TENANT, RELEASED_KEY
from tests.support.command_line import caller
from tests.support.releases import Tree
from tests.support.repositories import count

SPEC = "inbox: orders\ndialects: [sqlite, postgresql]\nconsumers: [credit]\ndead_letters: {max_failures: 3}\n"


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


@pytest.fixture
def release(tree, tmp_path_factory, monkeypatch):
    """Return a function that runs `inboxgen new`, and imports a copy of the package."""

    def generate(*arguments, spec=None):
        tree.generate(*arguments, spec=spec)
        folder = tmp_path_factory.mktemp("release")
        name = f"release_{uuid4().hex}"
        shutil.copytree(tree.root / "orders_inbox", folder / name)
        monkeypatch.syspath_prepend(folder)
        return import_module(name)

    return generate


@pytest.mark.parametrize(
    ("key", "field", "added"),
    [
        ("event_id: {type: string(40), was: message_id}", "event_id", {}),
        ("message_id: string(40), source: {type: ascii(40), backfill: shop}", "message_id", {"source": "shop"}),
    ],
    ids=["was", "backfill"],
)
def test_waiting_letters_follow_a_key_change(request, tree, release, monkeypatch, capsys, key, field, added):
    url = url_of(request, "postgresql")
    engine = create_engine(url)
    request.addfinalizer(engine.dispose)
    sessions = sessionmaker(engine)
    old = release("--init-alembic", spec=SPEC + "key: {message_id: string(40)}\n")
    tree.migrate(url, "upgrade head")
    errors = {"dead": old.PermanentFailure(), "resent": old.PermanentFailure(), "failing": ValueError()}
    for name, error in errors.items():
        old.record_failure(sessions, "credit", old.MessageKey(message_id=name), b"{}", {}, error)
    import_module(f"{old.__name__}.handlers.credit").handle = lambda session, message: None
    old.consume_credit(sessions, old.MessageKey(message_id="resent"), {})

    new = release(spec=f"{SPEC}key: {{{key}}}\n")
    tree.migrate(url, "upgrade head")
    import_module(f"{new.__name__}.handlers.credit").handle = lambda session, message: None
    keys = {name: new.MessageKey(**{field: name}, **added) for name in errors}
    noted = new.note_delivery(sessions, "credit", keys["failing"], b"{}", {})
    assert noted.attempts == 2
    assert new.consume_credit(sessions, keys["failing"], {}, noted).outcome.name == "PROCESSED"
    replayed = caller(monkeypatch, capsys)(new, url, "dead-letters", "replay", "--all")
    assert replayed.out == "1: handled\n2: already handled\n"
    assert count(url, "orders_dead_letters") == 0
    assert new.consume_credit(sessions, keys["dead"], {}).outcome.name == "DUPLICATE"


def test_tenants_get_their_own_idempotency_keys_only_for_claims_after_settling(request, release, monkeypatch, tmp_path):
    monkeypatch.setattr("inboxgen.repository.lock.up_to_date.generator_hash", lambda: "f" * 64)
    with monkeypatch.context() as patch:  # Write a lock file from before the change.
        patch.setattr("inboxgen.targets.BEHAVIOR_CHANGES", {})
        release("--init-alembic", spec=PER_TENANT)
    upgraded = release()
    settled = release("--settled")
    ledger = Ledger(tmp_path / "ledger")
    shared = create_engine(url_of(request, "postgresql"))
    request.addfinalizer(shared.dispose)
    for tenant in ("acme", "globex"):
        engine = shared.execution_options(schema_translate_map={None: tenant})
        with engine.begin() as connection:
            connection.exec_driver_sql(f"CREATE SCHEMA {tenant}")
            upgraded.models.Base.metadata.create_all(connection)
        before = ExternalInbox(upgraded, engine, ledger)
        after = ExternalInbox(settled, engine, ledger)
        for message, first, second in (("a", before, after), ("b", after, before)):
            assert first.outcome_of("retry", message, failing(first, ValueError())) == "ValueError"
            assert second.outcome_of("retry", message) == "PROCESSED"
    assert ledger.keys("a") == [RELEASED_KEY] * 4
    acme, acme_retry, globex, globex_retry = ledger.keys("b")
    assert acme == acme_retry != globex == globex_retry
