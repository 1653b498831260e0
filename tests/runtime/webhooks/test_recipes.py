"""The recipes for Meta and Mailgun run as the manual prints them."""

import hmac
import json
import re
import sys
import time
from contextlib import ExitStack
from datetime import UTC, datetime
from importlib import invalidate_caches
from pathlib import Path

import pytest

from tests.runtime.decoding.support import Package
from tests.support.pages import blocks, whole_section

fastapi = pytest.importorskip("fastapi")
httpx = pytest.importorskip("httpx")
sites = pytest.importorskip("tests.runtime.webhooks.sites")

EXAMPLES = blocks(whole_section("webhooks.md", "Providers without a preset"))
META_SPEC, MAILGUN_SPEC, INCOMING_SPEC = (text for language, text in EXAMPLES if language == "yaml")
META_VERIFY, META_CALL, MAILGUN_VERIFY, MAILGUN_CALL = (text for language, text in EXAMPLES if language == "python")
HANDLER = """
received = []

async def handle(session, message):
    received.append(message)
"""
JSON = {"content-type": "application/json"}


@pytest.fixture
def follow(tmp_path, monkeypatch):
    """A function that takes the blocks of a recipe, and returns its `Site`."""
    for variable in ("META_APP_SECRET", "MAILGUN_SIGNING_KEY"):
        monkeypatch.setenv(variable, "next-secret,old-secret,")
    monkeypatch.setenv("META_VERIFY_TOKEN", "verify-token,")
    with ExitStack() as stack:

        def create(spec, consumer, verify, call):
            package = Package(spec, changes=(sites.replaced_handler(spec, consumer, HANDLER),))
            Path(sys.modules[package.name].__file__).with_name("verify.py").write_text(verify, encoding="utf-8")
            invalidate_caches()
            sessions = stack.enter_context(package.sessions(tmp_path))
            site = sites.Site(package, sessions, tmp_path / "inbox.db", consumer)
            site.app = fastapi.FastAPI()
            exec(re.sub(r"\w+_inbox\b", package.name, call), {"app": site.app, "sessions": sessions})
            return site

        yield create


@pytest.fixture
def meta(follow):
    return follow(META_SPEC, "chat", META_VERIFY, META_CALL)


def chat_message(name, **content):
    return {"from": "15550100", "id": f"wamid.{name}", "timestamp": "1770000000", **content}


def meta_entry(phone_number_id, **lists):
    metadata = {"display_phone_number": "15550199", "phone_number_id": phone_number_id}
    value = {"messaging_product": "whatsapp", "metadata": metadata, **lists}
    return {"id": "100", "changes": [{"field": "messages", "value": value}]}


def post_as_meta(site, entries, secret="old-secret"):
    body = json.dumps({"object": "whatsapp_business_account", "entry": entries}).encode()
    signature = "sha256=" + hmac.new(secret.encode(), body, "sha256").hexdigest()
    return site.post(body, JSON | {"X-Hub-Signature-256": signature}, "/chat")


def test_meta_handshake(meta):
    def get(token, mode="subscribe"):
        return meta.request(
            b"", path=f"/chat?hub.mode={mode}&hub.challenge=4711&hub.verify_token={token}", method="GET"
        )

    response = get("verify-token")
    assert (response.status_code, response.text) == (200, "4711")
    assert [rejected.status_code for rejected in (get("other"), get(""), get("é"), get("verify-token", "x"))] == [
        401
    ] * 4


def test_meta_messages_are_handled_once(meta):
    texts = [chat_message(name, type="text", text={"body": f"Zoë {name}"}) for name in "ab"]
    image = chat_message("c", type="image", image={"id": "7", "mime_type": "image/jpeg"})
    status = {"id": "wamid.d", "status": "read", "timestamp": "1770000000", "recipient_id": "15550100"}
    entries = [meta_entry("1", messages=texts), meta_entry("1", statuses=[status]), meta_entry("2", messages=[image])]
    assert [post_as_meta(meta, entries, secret) for secret in ("other", "")] == [401, 401]
    assert not meta.received
    assert [post_as_meta(meta, sent) for sent in (entries, entries, entries[1:2])] == [200] * 3
    assert [(message.sender, message.phone_number_id, message.text) for message in meta.received] == [
        ("15550100", "1", "Zoë a"),
        ("15550100", "1", "Zoë b"),
        ("15550100", "2", None),
    ]
    assert meta.rows("whatsapp_dead_letters") == []


def mailgun_signature(key="old-secret", age=0):
    timestamp, token = str(int(time.time()) - age), "t" * 50
    signature = hmac.new(key.encode(), (timestamp + token).encode(), "sha256").hexdigest()
    return {"timestamp": timestamp, "token": token, "signature": signature}


def test_mailgun_events_are_handled_once(follow, caplog):
    site = follow(MAILGUN_SPEC, "suppress", MAILGUN_VERIFY, MAILGUN_CALL)
    failed = {"event": "failed", "id": "a", "timestamp": 1770000000.908181}
    failed |= {"severity": "permanent", "recipient": "zoe@example.com"}

    def post(signature, **changes):
        return site.post({"signature": signature, "event-data": failed | changes}, JSON, "/suppress")

    invalid = [mailgun_signature("other"), mailgun_signature(""), mailgun_signature(age=86400), {}, None, "text"]
    invalid += [mailgun_signature() | {name: value} for name in mailgun_signature() for value in ("é", None)]
    assert {post(signature) for signature in invalid} | {site.post(b"{", JSON, "/suppress")} == {401}
    assert not site.received
    for signature, reason in ((mailgun_signature(age=86400), "too old"), (mailgun_signature("other"), "No key")):
        caplog.clear()
        post(signature)
        assert reason in caplog.text
    assert [post(mailgun_signature()), post(mailgun_signature(age=9 * 3600))] == [200, 200]
    assert post(mailgun_signature(), timestamp=1770086400.25) == 200  # the same id on the next day
    assert post(mailgun_signature(), id="b", event="opened") == 200
    assert [event.timestamp for event in site.received] == [
        datetime(2026, 2, 2, 2, 40, 0, 908181, UTC),
        datetime(2026, 2, 3, 2, 40, 0, 250000, UTC),
    ]
    assert site.rows("mailgun_dead_letters") == []


def test_mailgun_incoming_mail_with_and_without_an_attachment(follow):
    pytest.importorskip("python_multipart")
    site = follow(INCOMING_SPEC, "ticket", MAILGUN_VERIFY, MAILGUN_CALL)
    long_text = "Zoë " * 300_000  # above Starlette's default limit for a field
    attachment = {"attachment-1": ("scan.png", b"\x89PNG\r\n", "image/png")}

    def post(name, text, files=None, key="old-secret"):
        fields = {"Message-Id": f"<{name}@example.com>", "recipient": "help@example.com", "sender": "zoe@example.com"}
        fields |= {"subject": "Hello", **({"body-plain": text} if text else {})} | mailgun_signature(key)
        request = httpx.Request("POST", "http://127.0.0.1", data=fields, files=files)
        return site.post(request.read(), {"content-type": request.headers["content-type"]}, "/ticket")

    assert [post("a", "Hi", key="other"), post("b", "Hi", attachment, key="other")] == [401, 401]
    assert [post("a", "Hi"), post("a", "Hi"), post("b", long_text, attachment), post("b", "Hi", attachment)] == [
        200
    ] * 4
    assert [(mail.text, mail.first_attachment) for mail in site.received] == [("Hi", None), (long_text, b"\x89PNG\r\n")]
    assert (post("c", None), site.received[-1].text) == (200, None)
    assert site.rows("mail_dead_letters") == []
