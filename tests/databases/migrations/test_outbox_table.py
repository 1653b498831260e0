"""The revisions and the model of the outbox table. `obstacles.py` and `test_ownership.py` have further cases."""

from uuid import uuid4

import pytest
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from sqlalchemy import MetaData, create_engine, inspect
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session
from sqlalchemy.pool import NullPool

from inboxgen.changes import detect
from inboxgen.changes.creation import create_inbox
from inboxgen.changes.upgrade import adopt_and_upgrade
from inboxgen.model import MYSQL_DIALECTS, Dialect
from inboxgen.targets.sql.scripts import script
from inboxgen.verification.drift import find_drift
from tests.databases.migrations.cases import ENGINES, OUTBOX_CASES
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.obstacles import OBSTACLES
from tests.databases.migrations.repositories import SPEC, repository
from tests.databases.migrations.upgrade import run_alembic
from tests.generator.spec.specs import load_text
from tests.support.forks import alembic
from tests.support.generated import generated
from tests.support.releases import Tree
from tests.support.stop_reason import stop_reason

WITHOUT_OUTBOX = OUTBOX_CASES["add_outbox"].before
WITH_OUTBOX = OUTBOX_CASES["add_outbox"].after
UNSENT = OBSTACLES["drop_outbox"]
on_each_database = pytest.mark.parametrize("where", ENGINES, indirect=True)


def engine_of(where):
    return create_engine(where.owner, poolclass=NullPool)


def run(where, steps):
    assert not run_script(where, script("A test.", steps, Dialect(where.engine)))


def drift(where, inbox):
    with engine_of(where).connect() as connection:
        return [found.description for found in find_drift(connection, inbox, Dialect(where.engine), None)]


@on_each_database
def test_adding_the_outbox_and_downgrading(where, tmp_path):
    old, new = repository("add_outbox").migrating
    run_alembic(new, where, "upgrade head", "check")
    assert drift(where, load_text(tmp_path, WITH_OUTBOX)) == []
    (index,) = inspect(engine_of(where)).get_indexes("orders_outbox")
    expected = ["failed", "aggregateid"] if where.engine in MYSQL_DIALECTS else ["aggregateid", "retry_at"]
    assert index["column_names"] == expected

    where.run(UNSENT.statement(where))
    _, output = alembic(new.folder, where.url, f"downgrade {old.head}")
    assert UNSENT.reason in stop_reason(output)
    UNSENT.remove(where)
    run_alembic(new, where, f"downgrade {old.head}")
    assert not inspect(engine_of(where)).has_table("orders_outbox")


@on_each_database
def test_create_all_makes_the_table_of_the_revision(where, tmp_path):
    """One model serves each database in turn, although their indexes differ."""
    dialect = Dialect(where.engine)
    old = load_text(tmp_path, WITHOUT_OUTBOX)
    new = load_text(tmp_path, WITH_OUTBOX)
    models = generated(WITH_OUTBOX).models
    metadata = MetaData()
    models.include_in_create_all(metadata)
    metadata.create_all(engine_of(where))
    assert drift(where, new) == []

    where.run(UNSENT.statement(where))
    run(where, detect(old, new).expand.up[dialect])
    assert UNSENT.is_stored(where)

    where.run("DROP INDEX ix_orders_outbox_failed" + (" ON orders_outbox" if dialect in MYSQL_DIALECTS else ""))
    (difference,) = drift(where, new)
    assert "orders_outbox has no index" in difference
    with engine_of(where).connect() as connection:
        context = MigrationContext.configure(connection, opts={"compare_server_default": True})
        changes = compare_metadata(context, models.Base.metadata)
    assert [change[0] for change in changes] == ["add_index"]


@on_each_database
def test_missing_table_is_not_the_fault_of_the_message(where):
    package = generated(WITH_OUTBOX)
    with Session(engine_of(where)) as session, pytest.raises(DBAPIError) as raised:
        package.publish(session, package.Credited(account=uuid4()))
    assert package.classify(raised.value) is package.Verdict.TRANSIENT


@on_each_database
def test_adoption_creates_the_outbox(where, tmp_path):
    dialect = Dialect(where.engine)
    run(where, create_inbox(load_text(tmp_path, WITHOUT_OUTBOX), dialect))
    inbox = load_text(tmp_path, WITH_OUTBOX + "table: {name: inbox, was: inbox}\n")
    run(where, adopt_and_upgrade(inbox).up[dialect])
    assert drift(where, inbox) == []


@pytest.mark.parametrize("where", ["postgresql"], indirect=True)
def test_unsent_message_outlives_other_changes(where, tmp_path):
    tree = Tree(tmp_path)
    table = "table: {name: markers, was: inbox}\n"
    tree.generate("--init-alembic", spec=WITH_OUTBOX)
    tree.migrate(where.owner)
    where.run(UNSENT.statement(where))
    tree.generate(spec=WITH_OUTBOX + table)
    assert "still go to credits" in tree.generate("--settled", spec=tree.spec.replace("credits", "ledger"))
    assert "keep a relay of the previous release" in tree.generate(spec=WITHOUT_OUTBOX + table)
    tree.migrate(where.owner)
    assert UNSENT.is_stored(where)
    where.run(f"ALTER DATABASE {where.owner.database} SET lock_timeout = '5s'")
    verified = tree.inboxgen("verify", SPEC, "--url", where.owner.render_as_string(hide_password=False))
    assert verified.code == 0, verified.output


@pytest.mark.parametrize("where", ["postgresql", "mariadb", "mysql"], indirect=True)
def test_drift_is_found_with_the_privileges_of_a_consumer(where, tmp_path):
    dialect = Dialect(where.engine)
    inbox = load_text(tmp_path, WITH_OUTBOX)
    run(where, create_inbox(inbox, dialect))
    where.grant("inbox", "SELECT, INSERT")
    where.grant("orders_outbox", "INSERT")
    where.run("ALTER TABLE orders_outbox DROP COLUMN error")
    with create_engine(where.runtime, poolclass=NullPool).connect() as connection:
        (found,) = find_drift(connection, inbox, dialect, None)
    assert found.description == "column orders_outbox.error is missing"


@pytest.mark.parametrize("where", ["postgresql"], indirect=True)
def test_outbox_in_a_schema_with_ef_core_names(where, tmp_path):
    spec = WITH_OUTBOX.replace("sqlite, ", "") + "naming: ef-core\ntable: {schema: Messaging}\n"
    where.run('CREATE SCHEMA "Messaging"')
    run(where, create_inbox(load_text(tmp_path, spec), Dialect.POSTGRESQL))
    assert where.rows('SELECT aggregateid FROM "Messaging"."OrdersOutbox"') == []
    with engine_of(where).connect() as connection:
        context = MigrationContext.configure(connection, opts={"include_schemas": True})
        assert compare_metadata(context, generated(spec).models.Base.metadata) == []
