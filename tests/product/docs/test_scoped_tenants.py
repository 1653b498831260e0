"""With the runtime and Flask-SQLAlchemy's session, the tenants' page keeps all work in its own tenant's schema."""

import re
from textwrap import dedent

import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.support.alembic_projects import run_python, write
from tests.support.pages import blocks, section
from tests.support.releases import Tree
from tests.support.repositories import count, execute
from tests.support.servers import POSTGRESQL_DRIVER

RUNTIME, SCOPED = section("tenants.md", "With the runtime"), section("tenants.md", "A scoped session")
(TENANT_CODE,) = (block.text for block in blocks(SCOPED))
(PER_TENANT,) = re.findall("`(table: .*?)`", RUNTIME)
(SKIP_SERVICES,) = re.findall("replace the listener's `(.*?)` with `(.*?)`", RUNTIME)
(BLOCK,) = re.findall("`(with as_tenant.*?)`", SCOPED)
(SHARED_BLOCK,) = re.findall(r'`(as_tenant\(".*?)`', SCOPED)
(PURGE,) = re.findall(r"`(purge\(.*?)`", SCOPED)
((VARIABLE, REPLAY),) = re.findall("`(TENANT=north) (.*?)`", SCOPED)
NO_TENANT = "no tenant: use as_tenant(), or set TENANT"

# The default schema has the tables too, so that work without a tenant would succeed there.
SCHEMAS = ("north", "south", "public")
SPEC = f"""\
inbox: orders
runtime: copy
dialects: [postgresql]
{PER_TENANT}
key: {{message_id: string(50)}}
consumers:
  credit: {{}}
  card: {{effect: external, lease: 1m}}
broker: {{kind: rabbitmq, client: pika, lock_duration: 30m}}
dead_letters: true
retention: 30d
migrations: none
"""
APPLICATION = """\
import sqlalchemy
from flask import Flask
from flask_sqlalchemy import SQLAlchemy

app = Flask("shop")
app.config["SQLALCHEMY_DATABASE_URI"] = {url!r}
db = SQLAlchemy(app)


class Credit(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    shop = db.Column(db.Text)


def select_tenant(connection, tenant):
    connection.exec_driver_sql(f"{selection} search_path TO {{tenant}}")


"""
CREDIT_HANDLER = """\
import os

from orders_inbox import PermanentFailure, service_session
from shop import Credit, db


def handle(session, message):
    if "IS_BROKEN" in os.environ:
        raise PermanentFailure("a bad release")
    if message.get("uses_service"):
        with service_session(session, db.session):
            db.session.add(Credit(shop=message["shop"]))
            db.session.commit()
    else:
        db.session.add(Credit(id=Credit.query.count() + 100, shop=message["shop"]))
"""
CARD_HANDLER = """\
def handle(message, claim):
    print("charged", message["shop"])
"""
REQUESTS = f"""\
import json
from contextlib import contextmanager

from orders_inbox import MessageKey, PermanentFailure, consume_card, consume_credit, purge, record_failure
from shop import *

key = MessageKey(message_id="1")  # Each shop has a message with this id.
# Each delivery's tenant, and the tenant that has last used the pool.
DELIVERIES = [("north", "south"), ("north", "north"), ("south", "south")]


@contextmanager
def request(tenant, previous="south"):
    with app.test_request_context():
        with db.engine.begin() as first, db.engine.begin() as second:  # as two earlier requests do
            select_tenant(first, previous)
            select_tenant(second, previous)
        with {SHARED_BLOCK}:
            db.session.execute(sqlalchemy.select(1))  # authentication
            db.session.commit()
        {BLOCK}
            yield


def store_dead_letter(tenant):
    body = json.dumps({{"shop": tenant}}).encode()
    assert record_failure(db.session, "credit", key, body, {{"message_id": "1"}}, PermanentFailure("failed")).dead


"""
EXPIRED_MARKER = """\
INSERT INTO {}.inbox (message_id, consumer, received_at, processed_at)
VALUES ('old', 'credit', '2020-01-01', '2020-01-01')"""

pytestmark = pytest.mark.tier("slow")
with_and_without_flask = pytest.mark.parametrize("has_flask", [True, False], ids=["app.flask", "no app.flask"])


class Shop:
    """A project that follows the page, with a schema for each tenant."""

    def __init__(self, root, url, has_flask, selection):
        self.root, self.url, self.terminal = root, url, Terminal(root)
        application = APPLICATION.format(url=url.render_as_string(hide_password=False), selection=selection)
        write(root, {"shop.py": application + TENANT_CODE})
        flask = ", flask: 'shop:app'" if has_flask else ""
        Tree(root).generate(spec=f"{SPEC}app: {{sessions: 'shop:db.session'{flask}}}\n")
        write(root, {"orders_inbox/handlers/credit.py": CREDIT_HANDLER, "orders_inbox/handlers/card.py": CARD_HANDLER})
        tables = (root / "golden/orders/postgresql/schema.sql").read_text()
        for schema in SCHEMAS:
            select = f"CREATE SCHEMA IF NOT EXISTS {schema}; SET search_path TO {schema}"
            execute(url, select, tables, "CREATE TABLE credit (id serial PRIMARY KEY, shop text)")

    def run(self, program):
        result = run_python(self.root, REQUESTS + dedent(program))
        assert result.status == 0, result.stderr
        return result.stdout.splitlines()

    def rows(self, table):
        """Count a table's rows in each of `SCHEMAS`."""
        return [count(self.url, f"{schema}.{table}") for schema in SCHEMAS]

    def assert_credits(self, expected):
        own = [count(self.url, f"{schema}.credit", f"shop = '{schema}'") for schema in SCHEMAS]
        assert (own, self.rows("credit"), self.rows("inbox")) == (expected, expected, expected)


@pytest.fixture
def has_flask():
    return True


@pytest.fixture
def selection():
    return "SET"  # It stays on the pooled connection, so a session without a tenant silently gets the previous one.


@pytest.fixture
def shop(tmp_path, postgresql_url, has_flask, selection, monkeypatch):
    monkeypatch.delenv("TENANT", raising=False)
    return Shop(tmp_path, postgresql_url.set(drivername=POSTGRESQL_DRIVER), has_flask, selection)


@with_and_without_flask
def test_each_tenant_is_credited_once(shop):
    outcomes = shop.run("""
        for tenant, previous in DELIVERIES:
            with request(tenant, previous):
                print(consume_credit(db.session, key, {"shop": tenant}).outcome.name)
    """)
    assert outcomes == ["PROCESSED", "DUPLICATE", "PROCESSED"]
    shop.assert_credits([1, 1, 0])


@with_and_without_flask
def test_each_tenant_is_charged_once(shop):
    charges = shop.run("""
        for tenant, previous in DELIVERIES:
            with request(tenant, previous):
                consume_card(db.session, key, {"shop": tenant})
    """)
    assert charges == ["charged north", "charged south"]
    assert shop.rows("inbox") == [1, 1, 0]


@with_and_without_flask
def test_a_dead_letter_and_a_purge_reach_only_their_tenant(shop):
    execute(shop.url, *(EXPIRED_MARKER.format(schema) for schema in SCHEMAS))
    shop.run(f"""
        with request("north"):
            store_dead_letter("north")
        with request("north"):
            {PURGE}
    """)
    assert (shop.rows("orders_dead_letters"), shop.rows("inbox")) == ([1, 0, 0], [0, 1, 1])


@pytest.mark.parametrize("selection", ["SET LOCAL", "SET"])
def test_both_remedies_for_a_handlers_service_work_with_this_listener(shop, selection):
    if selection == "SET":
        shop.terminal.edit("shop.py", *SKIP_SERVICES)
    shop.run("""
        for tenant, previous in DELIVERIES:
            with request(tenant, previous):
                consume_credit(db.session, key, {"shop": tenant, "uses_service": True})
    """)
    shop.assert_credits([1, 1, 0])


@with_and_without_flask
def test_work_without_a_tenant_raises_even_after_another_request(shop):
    execute(shop.url, *(EXPIRED_MARKER.format(schema) for schema in SCHEMAS))
    errors = shop.run(f"""
        for work in (
            lambda: consume_credit(db.session, key, {{"shop": "north"}}),
            lambda: consume_card(db.session, key, {{"shop": "north"}}),
            lambda: store_dead_letter("north"),
            lambda: {PURGE},
            lambda: Credit.query.count(),
        ):
            with request("south"):
                Credit.query.count()
            with app.test_request_context():
                try:
                    work()
                except LookupError as error:
                    print(error)
    """)
    assert errors == [NO_TENANT] * 5
    assert [shop.rows(table) for table in ("inbox", "credit", "orders_dead_letters")] == [[1] * 3, [0] * 3, [0] * 3]


def test_a_worker_and_the_commands_serve_the_tenant_in_the_variable(shop, target):
    terminal = shop.terminal
    terminal.environment["BROKER_URL"] = target.url
    run = f"python -m orders_inbox run credit={target.name} --declare --concurrency 2"
    replay, purge = REPLAY.replace("17", "--all"), "python -m orders_inbox purge"
    target.delete()

    with worker(terminal, f"env IS_BROKEN=1 {VARIABLE} {run}", target):
        target.send({"shop": "north"}, "1")
        wait_until(lambda: any(shop.rows("orders_dead_letters")), "a dead letter")
    assert shop.rows("orders_dead_letters") == [1, 0, 0]
    execute(shop.url, *(EXPIRED_MARKER.format(schema) for schema in SCHEMAS))

    for command, exit_code in [(run, 2), (replay, 1), (purge, 1), (f"TENANT= {purge}", 1)]:
        terminal.run(f"{command} 2>&1", exit_code)
        assert NO_TENANT in terminal.output
    assert (shop.rows("orders_dead_letters"), shop.rows("inbox")) == ([1, 0, 0], [1, 1, 1])

    terminal.run(f"{VARIABLE} {purge}")
    assert shop.rows("inbox") == [0, 1, 1]
    terminal.run(f"TENANT=south {purge}; TENANT=public {purge}; {VARIABLE} {replay}")
    assert shop.rows("orders_dead_letters") == [0, 0, 0]
    shop.assert_credits([1, 0, 0])
