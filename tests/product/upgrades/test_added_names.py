"""The columns and indexes from schema upgrades yield to the names that a spec uses."""

import pytest
from sqlalchemy import select, update
from sqlalchemy.orm import sessionmaker

from inboxgen.model.upgrades import SCHEMA_UPGRADES
from tests.support.databases import database
from tests.support.features import claim_and_work
from tests.support.generated import generated
from tests.support.releases import Tree
from tests.support.repositories import count, execute, fill

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
broker: {kind: none}
consumers: {credit: {}, email: {effect: external, lease: 1m, on_unknown: retry}}
"""
TAKEN = SPEC + "names: {message_id: Claim_Idempotency_Key, dedup_key: ix_orders_unfinished}\n"
FREED = SPEC + "table: {name: markers, was: inbox}\n"


def generate_before_the_upgrade(tree, monkeypatch, *specs):
    monkeypatch.setattr("inboxgen.repository.lock.up_to_date.generator_hash", lambda: "f" * 64)
    with monkeypatch.context() as patch:
        patch.delitem(SCHEMA_UPGRADES, "claim_keys")
        patch.setattr("inboxgen.targets.package_files", lambda inbox: ())
        patch.setattr("inboxgen.targets.current_sql_files", lambda inbox, lock: ())
        for spec in specs:
            tree.generate("--init-alembic", spec=spec)


@pytest.mark.parametrize(
    ("field", "column"), [("claim_idempotency_key", "event_id"), ("event_id", "claim_idempotency_key")]
)
def test_a_claim_stores_both_keys(tmp_path, field, column):
    package = generated(f"{SPEC}key: {{{field}: string(40)}}\nnames: {{{field}: {column}}}\n")
    given = []

    def work(message, claim):
        given.append(claim.idempotency_key)
        raise package.NotApplied

    with database("sqlite", package, tmp_path) as engine:
        sessions = sessionmaker(engine)
        for _ in range(2):
            with pytest.raises(package.NotApplied):
                claim_and_work(package, sessions, "email", package.MessageKey(**{field: "a"}), {}, work)
        with sessions.begin() as session:
            session.execute(update(package.Marker).values(claim_idempotency_key_2=None))
        package.sweep(sessions)
        with sessions() as session:
            marker = session.scalars(select(package.Marker)).one()
    assert getattr(marker, field) == "a"
    assert given == [marker.claim_idempotency_key_2] * 2


@pytest.mark.tier("slow")
@pytest.mark.parametrize("url", ["sqlite", "postgresql"], indirect=True)
def test_the_names_stay_after_the_spec_frees_the_preferred_ones(tmp_path, monkeypatch, url):
    tree = Tree(tmp_path)
    generate_before_the_upgrade(tree, monkeypatch, TAKEN)
    tree.generate()
    tree.migrate(url)
    fill(url, tree.inbox(), 1)
    execute(url, "UPDATE inbox SET claim_idempotency_key_2 = 'stored'")
    tree.generate(spec=FREED)
    tree.generate("--settled")
    tree.migrate(url)
    assert count(url, "markers", "claim_idempotency_key_2 = 'stored'") == 1


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
def test_an_upgrade_avoids_the_old_names_of_an_unsettled_change(tmp_path, monkeypatch, url):
    tree = Tree(tmp_path)
    generate_before_the_upgrade(tree, monkeypatch, TAKEN, FREED)
    tree.generate("--settled")
    tree.migrate(url)
    assert "claim_idempotency_key_2" in tree.files()["golden/orders/postgresql/schema.sql"]


def test_a_name_that_the_table_already_has_cannot_be_taken(tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC)
    answer = tree.new(TAKEN)
    assert answer.code == 3
    assert all(text in answer.output for text in ("R618", "claim_idempotency_key", "ix_orders_unfinished"))
