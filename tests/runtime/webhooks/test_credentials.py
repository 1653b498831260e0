"""A credential that a proxy repeats in another header is neither stored nor printed."""

import asyncio
import json
import logging
import socket
import sqlite3
from base64 import b64encode
from contextlib import closing
from importlib import import_module
from threading import Thread
from urllib.parse import quote

import pytest

from inboxgen.runtime.dead_letters.headers import stored_headers
from tests.runtime.decoding.support import KAFKA, Package
from tests.runtime.webhooks.verification import import_verify
from tests.support.command_line import caller

httpx = pytest.importorskip("httpx")

# Each half must disappear, whichever way the characters between them are encoded.
TOKEN = "FirstHalf1/+&%2F=SecondHalf2"
URL = f"/credit?tenant=7&access_token={quote(TOKEN, safe='')}"
BASIC = b64encode(f"shop:{TOKEN}".encode()).decode()
PARTS = ("FirstHalf1", "SecondHalf2", BASIC)
SPEC = """\
producer: event-grid
dead_letters: true
messages: {Paid: {link: {type: string, from: header.X-Link}}}
consumers: {credit: {handles: {paid: Paid}}}
"""
UNKNOWN_EVENT = [{"id": "1", "eventType": "unknown", "data": {}}]
# These can be recognized without knowing the token.
REPEATED = {
    "x-waws-unencoded-url": URL,
    "x-original-url": f"/credit?access_token={TOKEN}",
    "x-forwarded-uri": URL.replace("access_token=", "Access%5f%54oken="),
    "x-envoy-original-path": quote(URL, safe=""),
    "referer": f"https://example.com/login?next={quote(quote(URL, safe=''))}&api_key={TOKEN}",
    "forwarded": f'for=192.0.2.1;host=example.com;uri="{URL}"',
    "x-query": URL.partition("&")[2],
    "x-function-url": f"/api/credit?code={TOKEN}",
    "x-endpoint": f"https://shop:{quote(TOKEN, safe='')}@example.com/credit",
    "x-gateway-context": json.dumps({"query": {"access_token": TOKEN}}),
    "x-caller": f"Bearer {TOKEN}",
    "x-login": f"Basic {BASIC}",
    "x-argument": TOKEN,  # Another header shows that this is the token.
}
KEPT = {"x-link": "/page?token=1&x=%2F", "x-plan": "Basic membership", "x-path": "/a%2Fb?tenant=7"}


def without_credentials(package, headers):
    return package.dead_letters.LETTERS.header_filter.without_credentials(headers)


def leaks(value):
    return [part for part in PARTS if part in str(value)]


@pytest.fixture
def site(deploy, monkeypatch, request):
    monkeypatch.setenv("WEBHOOK_TOKEN", TOKEN)
    site = deploy(SPEC, getattr(request, "param", "fastapi-async"))
    return site.mount(verify=import_verify(site))


@pytest.mark.parametrize("site", ["fastapi-async", "flask-sync"], indirect=True)
def test_repeated_token_is_not_stored_or_logged(site, caplog):
    caplog.set_level(logging.DEBUG, site.package.name)
    assert site.post(UNKNOWN_EVENT, REPEATED | KEPT, URL) == 204
    (letter,) = site.letters()
    assert not leaks(letter) + leaks([record.message for record in caplog.records if record.name != "httpx"])
    stored = stored_headers(letter)
    assert stored["x-waws-unencoded-url"] == "/credit?tenant=7&access_token=(redacted)"
    assert KEPT.items() <= stored.items()
    assert set(KEPT.items()) <= set(stored.envelope.headers)


@pytest.mark.parametrize("name", sorted(REPEATED.keys() - {"x-argument"}))
def test_each_form_is_recognized_without_the_token(site, monkeypatch, name):
    monkeypatch.delenv("WEBHOOK_TOKEN")
    assert not leaks(without_credentials(site.package, {name: REPEATED[name]}))


@pytest.mark.parametrize("tokens", [TOKEN, f"the next token, {TOKEN}"])
def test_token_is_recognized_by_its_value_alone(site, monkeypatch, tokens):
    monkeypatch.setenv("WEBHOOK_TOKEN", tokens)
    assert site.post(UNKNOWN_EVENT, {"x-rewritten-path": f"/credit/{quote(TOKEN)}"}, URL) == 204
    (letter,) = site.letters()
    assert not leaks(letter)


def test_copies_of_any_authorization_value_are_masked_in_raw_and_nested_headers():
    package = Package(KAFKA + "consumers: [credit]\nproducer: cloudevents\ndead_letters: true\n")
    key = (("ce_source", b"/shop?token=1"), ("ce_id", b"Bearer 1"))
    pairs = (
        ("Authorization", b"Custom another-value"),
        ("Authorization", f"Custom {TOKEN}".encode()),
        ("copy", b"\xff" + TOKEN.encode()),
        ("copy", b"harmless\xff"),
        ("forwarded", {"urls": [URL], "password": BASIC}),
        *key,
        ("Cookie", f"session={BASIC}; theme=light-mode"),
        ("client-state", f"session={BASIC}; theme=light-mode"),
    )
    delivery = package.decoding.Delivery.of(package.core("decoding.envelope").Envelope(b"{}", pairs), dict(pairs[2:]))
    stored = without_credentials(package, delivery.headers)
    assert not leaks(stored) + leaks(stored.envelope)
    assert stored.envelope.headers[:2] == (("copy", b"\xff(redacted)"), ("copy", b"harmless\xff"))
    assert stored.envelope.headers[3:5] == key


@pytest.mark.parametrize("has_raw_headers", [True, False])
def test_token_in_an_existing_row_is_not_printed(site, tmp_path, monkeypatch, capsys, has_raw_headers):
    assert site.post(UNKNOWN_EVENT, path=URL) == 204
    headers = site.package.delivery(b"", REPEATED | KEPT).headers
    raw_headers = site.package.core("dead_letters.headers").write_headers(headers) if has_raw_headers else None
    with closing(sqlite3.connect(tmp_path / "inbox.db")) as connection, connection:
        update = "UPDATE orders_dead_letters SET headers = ?, raw_headers = ?, body_size = NULL"
        connection.execute(update, (json.dumps(headers), raw_headers))
    monkeypatch.setenv("WEBHOOK_TOKEN", "the token after its rotation")
    call = caller(monkeypatch, capsys)
    url = f"sqlite+aiosqlite:///{tmp_path}/inbox.db"
    for options in (["--body"], ["--body", "--json"], ["--raw", "--json"]):
        result = call(import_module(site.package.name), url, "dead-letters", "show", "1", *options)
        assert (result.code, leaks(result)) == (0, [])
        assert all(value in result.out for value in KEPT.values())


def test_token_is_not_in_the_access_log_of_uvicorn(site, caplog):
    uvicorn = pytest.importorskip("uvicorn")
    caplog.set_level(logging.INFO, "uvicorn.access")
    server = uvicorn.Server(uvicorn.Config(site.app, log_config=None))

    async def post(listener):
        serving = asyncio.create_task(server.serve([listener]))
        async with httpx.AsyncClient(trust_env=False) as client:
            await client.post(f"http://127.0.0.1:{listener.getsockname()[1]}{URL}", json=[])
        server.should_exit = True
        await serving

    with socket.create_server(("127.0.0.1", 0)) as listener:
        asyncio.run(post(listener))
    (line,) = (record.message for record in caplog.records if record.name == "uvicorn.access")
    assert '"POST /credit?tenant=7&access_token=(redacted) HTTP/1.1" 204' in line


@pytest.mark.parametrize("site", ["flask-sync"], indirect=True)
def test_token_is_not_in_the_access_log_of_werkzeug(site, caplog):
    caplog.set_level(logging.INFO, "werkzeug")
    server = pytest.importorskip("werkzeug.serving").make_server("127.0.0.1", 0, site.app)
    serving = Thread(target=server.handle_request)
    serving.start()
    httpx.post(f"http://127.0.0.1:{server.port}{URL}", json=[], trust_env=False)
    serving.join()
    server.server_close()
    (line,) = (record.message for record in caplog.records if record.name == "werkzeug")
    assert "POST /credit?tenant=7&access_token=(redacted) HTTP/1.1" in line
