"""The guides' code for tenants and for missed events works as printed."""

import json
import re
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qs, urlsplit

import flask
import pytest
import sqlalchemy as sa
from fastapi import FastAPI
from sqlalchemy.orm import sessionmaker

from tests.product.docs.terminal import Terminal
from tests.runtime.webhooks.queue.queued import SPECS, QueuedServer
from tests.runtime.webhooks.server import application
from tests.runtime.webhooks.tenants.service import KEY, SECRETS, Service, prefix, secrets_of, signed_push, spec_for
from tests.runtime.webhooks.verification import import_verify
from tests.support import shop
from tests.support.pages import blocks, section

URLS = section("webhooks.md", "A URL for each tenant")
SELECTION = section("tenants.md", "Webhooks")
SHARED, PER_TENANT = re.findall("`(table: .*?)`", SELECTION)
HANDLER, OWN_SESSIONS = (block.text for block in blocks(SELECTION))
(MISSED,) = blocks(section("webhooks.md", "Feed in missed events"))
# The column ignores case, as it does by default on MySQL.
POST_EVENTS = f"""\
# post.py
from fastapi.testclient import TestClient

from main import app, sessions, text

with sessions.begin() as session:
    session.execute(text("CREATE TABLE builds (tenant TEXT, ref TEXT)"))
    session.execute(text("CREATE TABLE webhook_secrets (tenant TEXT COLLATE NOCASE, secret TEXT)"))
    for tenant, secret in {SECRETS}.items():
        session.execute(text("INSERT INTO webhook_secrets VALUES (:a, :b)"), {{"a": tenant, "b": secret}})
requests = { {tenant: signed_push("main", secret) for tenant, secret in SECRETS.items()} }
for tenant, signer in [("acme", "acme"), ("zeta", "zeta"), ("zeta", "acme"), ("ACME", "acme"), ("nobody", "acme")]:
    body, headers = requests[signer]
    print(TestClient(app).post(f"/hooks/{{tenant}}/builds", content=body, headers=headers).status_code)
"""


@pytest.mark.skipif(sys.platform == "win32", reason="the guide's commands need a POSIX shell")
def test_a_service_with_two_tenants(tmp_path):
    spec, *code = blocks(URLS)
    generate = blocks(section("webhooks.md", "Receive an event"))[1]
    terminal = Terminal(tmp_path)
    for block in (spec, generate, *code):
        terminal.follow(block)
    terminal.write(POST_EVENTS)
    terminal.run("python post.py 2> post.log")
    assert terminal.output.split() == ["204", "204", "401", "401", "401"]
    terminal.run("python -m repos_inbox run builds --until-empty")
    with sa.create_engine(f"sqlite:///{tmp_path}/repos.db", poolclass=sa.NullPool).connect() as connection:
        assert sorted(connection.exec_driver_sql("SELECT * FROM builds")) == [("acme", "main"), ("zeta", "main")]


def create_schemas(service, *tables):
    with service.server.engine.begin() as connection:
        for tenant in SECRETS:
            connection.exec_driver_sql(f"CREATE SCHEMA {tenant}")
            for table in tables:
                table.create(connection.execution_options(schema_translate_map={None: tenant}))


def read(service, table, column):
    with service.server.engine.connect() as connection:
        queries = {tenant: f"SELECT {column} FROM {tenant}.{table.name} ORDER BY 1" for tenant in SECRETS}
        return {tenant: connection.scalars(sa.text(query)).all() for tenant, query in queries.items()}


def on_postgresql(spec):
    return spec.replace("postgresql, sqlite, mysql, mariadb", "postgresql")


SELECTORS = {
    "set local": lambda connection, tenant: connection.exec_driver_sql(f"SET LOCAL search_path TO {tenant}"),
    "schema map": lambda connection, tenant: connection.execution_options(schema_translate_map={None: tenant}),
}


@pytest.mark.parametrize("on", ["postgresql"])
@pytest.mark.parametrize("worker", [False, True])
@pytest.mark.parametrize("selector", SELECTORS)
@pytest.mark.combine("worker", "selector")
def test_the_handler_selects_the_tenant(start, worker, selector):
    service = Service(
        start,
        on_postgresql(spec_for("fastapi-sync", worker=worker, lines=KEY + SHARED.replace("public", "shared") + "\n")),
    )
    create_schemas(service, shop.credits)
    names = {"select_tenant": SELECTORS[selector], "apply": service._apply}
    exec(HANDLER.replace("...", "apply(session, message)"), names)
    service.server._harness.set_handler("credit", names["handle"])
    service.failing.add("2")
    assert {service.push(tenant, ref) for ref in "121" for tenant in SECRETS} == {204}
    assert service.effects() == []
    service.failing.clear()
    assert service.server.command("dead-letters replay --all").code == 0
    assert read(service, shop.credits, "message") == {"acme": ["acme 1", "acme 2"], "zeta": ["zeta 1", "zeta 2"]}
    assert service.is_untouched()


@pytest.mark.parametrize("on", ["postgresql"])
@pytest.mark.parametrize("worker", [False, True])
def test_each_tenant_has_its_own_tables(start, framework, worker):
    spec = spec_for(framework, worker=worker, lines=f"producer: github\n{PER_TENANT}\n")
    service = Service(start, on_postgresql(spec))
    create_schemas(service, shop.credits, *service.package.models.Marker.metadata.sorted_tables)
    opened = []

    def tenant_session(tenant):
        opened.append(tenant)
        engine = service.sessions.kw["bind"]
        return service.sessions(bind=engine.execution_options(schema_translate_map={None: tenant}))

    names = {"webhooks": service.package.transport.webhooks, "verify": import_verify(service), "app": FastAPI()}
    names |= {"tenant_session": tenant_session, "secrets_of": secrets_of, "request": flask.request}
    if "flask" in framework:
        factory = eval(re.search("With Flask, the factory is `(.*?)`", SELECTION)[1], names)
        routes = names["webhooks"](factory, verify=names["verify"], secrets_of=secrets_of)
        service.app = application(routes, **prefix(spec))
    else:
        exec(OWN_SESSIONS, names)
        service.app = names["app"]
    service.start()
    assert (service.push("zeta", "1", SECRETS["acme"]), opened) == (401, [])

    service.failing.add("2")
    assert {service.push(tenant, ref) for ref in "121" for tenant in SECRETS} == {204}
    for tenant in SECRETS if worker else ():
        assert service.server.command(f"run credit --until-empty --schema {tenant}").code == 0
    service.failing.clear()
    assert service.server.command("dead-letters replay --all --schema acme").code == 0
    assert read(service, shop.credits, "message") == {"acme": ["acme 1", "acme 2"], "zeta": ["zeta 1"]}
    assert service.is_untouched()


class StripeApi(BaseHTTPRequestHandler):
    """Lists the server's events, two to a page."""

    def do_GET(self):
        ids = [None, *(event["id"] for event in self.server.events)]
        (after,) = parse_qs(urlsplit(self.path).query).get("starting_after", [None])
        rest = self.server.events[ids.index(after) :]
        page = {"object": "list", "url": "/v1/events", "data": rest[:2], "has_more": len(rest) > 2}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(page).encode())


@pytest.fixture
def stripe_api(serve_locally, monkeypatch):
    stripe = pytest.importorskip("stripe")
    server = serve_locally(HTTPServer(("127.0.0.1", 0), StripeApi))
    monkeypatch.setattr(stripe, "api_key", "sk_test_dummy")
    monkeypatch.setattr(stripe, "api_base", f"http://127.0.0.1:{server.server_port}")
    return server


def test_missed_events_are_applied_once(start, stripe_api, capsys):
    server = start(SPECS["stripe"], QueuedServer)
    stripe_api.events = [
        {"id": f"evt_{name}", "object": "event", "type": "invoice.paid", "data": {"object": {"id": name}}}
        for name in ("flaky", "missed", "seen")
    ]
    assert server.post(stripe_api.events[-1]) == 204
    server.errors["flaky"] = ValueError()
    code = MISSED.text.replace("billing_inbox", server.package.name).replace("/billing", "/credit")
    for _ in range(2):
        exec(code, {"sessions": sessionmaker(server.engine)})
        assert capsys.readouterr().out == "evt_flaky 204\nevt_missed 204\nevt_seen 204\n"
    server.work()
    server.errors.clear()
    server.pass_time(hours=1)
    server.work()
    assert (sorted(server.effects.elements()), server.rows) == (["flaky", "missed", "seen"], [])
