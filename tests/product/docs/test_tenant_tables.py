"""A standalone inbox with a schema or a database for each tenant is migrated, used and purged as the manual says."""

import re
from textwrap import indent

import pytest

from tests.support.alembic_projects import run_python, write
from tests.support.pages import blocks, section
from tests.support.releases import Tree
from tests.support.repositories import count, execute
from tests.support.servers import postgresql_database

GUIDE = section("tenants.md", "Migrate and purge each tenant")
FACTORY = section("tenants.md", "Give each session its tenant")
LISTENER = section("tenants.md", "Select the tenant in each transaction")
SPEC = "dialects: [postgresql]\nkey: {event_id: string(60)}\nconsumers: [credit]\nretention: 30d\n"
HANDLER = {"orders_inbox/handlers/credit.py": "def handle(session, message):\n    pass\n"}
IMPORTS = """\
import sys

import sqlalchemy
from sqlalchemy.orm import sessionmaker

from orders_inbox import MessageKey, consume_credit, purge

SessionLocal = sessionmaker(sqlalchemy.create_engine(sys.argv[1]))
tenant, key, event = sys.argv[2], MessageKey(event_id="evt_1"), {}


def select_tenant(connection, tenant):
    connection.exec_driver_sql(f"SET LOCAL search_path TO {tenant}")
"""
# More than one of purge's batches.
EXPIRED_MARKERS = """\
INSERT INTO {}inbox (event_id, consumer, received_at, processed_at)
SELECT number, 'credit', '2020-01-01', '2020-01-01' FROM generate_series(1, 1500) AS number"""


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=SPEC)
    write(tmp_path, HANDLER)
    return tree


def text_of(url):
    return url.render_as_string(hide_password=False)


def output_of(tree, program, url, tenant=""):
    result = run_python(tree.root, IMPORTS + program, [text_of(url), tenant])
    assert result.status == 0, result.stderr
    return result.stdout.strip()


def test_a_schema_for_each_tenant(tree, postgresql_url):
    url = postgresql_url.set(drivername="postgresql+psycopg")
    (lines,) = blocks(GUIDE)
    env = tree.root / "migrations/env.py"
    configure = "    context.configure(\n        connection="
    env.write_text(env.read_text().replace(configure, indent(lines.text, "    ") + configure))
    (upgrade,) = re.findall("`alembic (-x tenant=.*?)`", GUIDE)
    (purge,) = re.findall(r"`(purge\(.*?)`", GUIDE)
    (consume,) = re.findall(r"`(consume_credit\(.*?)`", FACTORY)
    setup = "".join(block.text for block in blocks(FACTORY + LISTENER))

    for tenant in ("north", "south"):
        execute(url, f"CREATE SCHEMA {tenant}")
        tree.migrate(url, upgrade.replace("NAME", tenant), f"-x tenant={tenant} check")
        outcomes = [output_of(tree, f"{setup}print({consume}.outcome.name)", url, tenant) for _ in range(2)]
        assert outcomes == ["PROCESSED", "DUPLICATE"]
        execute(url, EXPIRED_MARKERS.format(f"{tenant}."))
    assert count(url, "pg_tables", "schemaname = 'public'") == 0

    assert output_of(tree, f"{setup}print({purge}.rows)", url, "north") == "1500"
    assert (count(url, "north.inbox"), count(url, "south.inbox")) == (1, 1501)


def test_a_database_for_each_tenant(tree, postgresql_url):
    (upgrade,) = re.findall("`alembic (-x url=.*?)`", GUIDE)
    consume = "print(consume_credit(SessionLocal, key, event).outcome.name)"
    with postgresql_database() as second:
        north, south = (url.set(drivername="postgresql+psycopg") for url in (postgresql_url, second))
        for url in (north, south):
            tree.migrate(north, upgrade.replace("URL", f"'{text_of(url)}'"))
            assert [output_of(tree, consume, url) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
            execute(url, EXPIRED_MARKERS.format(""))

        assert output_of(tree, "print(purge(SessionLocal).rows)", north) == "1500"
        assert (count(north, "inbox"), count(south, "inbox")) == (1, 1501)
