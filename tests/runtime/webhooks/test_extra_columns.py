"""Webhooks fill the marker's extra columns, which have no part in a dead letter's identity."""

from importlib import import_module

import pytest

from tests.support.command_line import caller

LETTERS = "dead_letters: {max_failures: 2}\n"
PLAIN = "key: {event_id: string(50)}\n" + LETTERS
EACH = PLAIN + "producer: {each: body.events, key: {event_id: body.id}, type: whole_body.meta, content: body.data}\n"
IN_HEADERS = """
extra_columns:
  tenant: {type: string(20), from: header.X-Tenant}
  sender: {type: string(20), from: header.Authorization}
"""
AROUND_ITEMS = IN_HEADERS + """
  account: {type: string(20), from: whole_body.meta.account}
  event_type: {type: string(20), from: body.type}
"""
FAILING = {"fail": True}


def stored(site, *columns):
    return [tuple(row[name] for name in columns) for row in site.rows("inbox")]


def test_a_presets_type_is_stored(deploy, framework):
    columns = """
extra_columns:
  event_type: {type: string(20), from: header.X-Shopify-Topic}
  shop: {type: string(20), from: header.X-Shopify-Shop-Domain}
  currency: string(3)
"""
    site = deploy("producer: shopify" + columns, framework).mount(verify=lambda request: True)
    first = {"X-Shopify-Webhook-Id": "a", "X-Shopify-Topic": "orders/paid", "X-Shopify-Shop-Domain": "one"}
    assert site.post({"currency": "EUR"}, first) == 204
    assert site.post({"currency": "USD"}, first | {"X-Shopify-Topic": "other"}) == 204
    assert site.post({}, {"Shopify-Webhook-Id": "b", "Shopify-Shop-Domain": "two"}) == 204
    assert site.received == [{"currency": "EUR"}, {}]
    assert stored(site, "event_type", "shop", "currency") == [("orders/paid", "one", "EUR"), (None, "two", None)]


@pytest.mark.parametrize("legacy", [(), ("decoded_event_ids",)], ids=["decoded", "aliased"])
def test_a_cloudevents_type_is_stored_in_every_mode(deploy, legacy):
    lines = "producer: cloudevents\nextra_columns: {event_type: {type: string(20), from: header.type}}\n"
    site = deploy(lines + LETTERS, legacy=legacy).mount(verify=lambda request: True)
    event = {"specversion": "1.0", "source": "s", "data": {}}
    structured = {"content-type": "application/cloudevents+json"}
    batched = {"content-type": "application/cloudevents-batch+json"}
    assert site.post({}, {"ce-specversion": "1.0", "ce-source": "s", "ce-id": "a", "ce-type": "Z%C3%BCrich"}) == 204
    assert site.post(event | {"id": "b/c", "type": "structured"}, structured) == 204
    assert site.post([event | {"id": "d", "type": "batched"}, event | {"id": "e"}], batched) == 204
    assert site.post({}, {"ce-specversion": "1.0", "ce-source": "s", "ce-id": "f%2Fg", "ce-type": "encoded"}) == 204
    types = dict(stored(site, "event_id", "event_type"))
    encoded_id = "f%2Fg" if legacy else "f/g"
    assert [types[id] for id in ("a", "b/c", "d", "e", encoded_id)] == [
        "Zürich",
        "structured",
        "batched",
        None,
        "encoded",
    ]


def test_each_item_has_its_own_values(deploy):
    site = deploy(EACH + AROUND_ITEMS).mount()
    events = [{"id": "a", "type": "paid", "data": {}}, {"id": "b", "data": {}}]
    assert site.post({"meta": {"account": 7}, "events": events}, {"X-Tenant": "acme"}) == 204
    assert stored(site, "event_type", "account", "tenant") == [("paid", "7", "acme"), (None, "7", "acme")]
    assert not site.letters()


@pytest.mark.parametrize(
    ("lines", "columns", "body"),
    [
        (PLAIN, IN_HEADERS, FAILING),
        (EACH, AROUND_ITEMS, {"meta": {"account": 7}, "events": [{"id": "a", "data": FAILING}]}),
    ],
    ids=["plain", "item"],
)
def test_copies_share_the_dead_letter_from_before_the_columns_were_added(deploy, lines, columns, body):
    before = deploy(lines, "flask-sync").mount()
    for _ in range(2):
        before.post(body, {"Event-Id": "a", "X-Tenant": "first"})
    [letter] = before.letters()
    assert letter["state"] == "dead"
    after = deploy(lines + columns, "flask-sync").mount()
    for tenant in ("first", "second"):
        after.post(body, {"Event-Id": "a", "X-Tenant": tenant})
    assert [(row["identity"], row["message_key"]) for row in after.letters()] == [
        (letter["identity"], letter["message_key"])
    ]


def test_a_dead_letter_keeps_no_credential_for_a_column_and_can_be_replayed(deploy, tmp_path, monkeypatch, capsys):
    site = deploy(PLAIN + IN_HEADERS, "flask-sync").mount()
    for _ in range(2):
        site.post(FAILING, {"Event-Id": "a", "X-Tenant": "acme", "Authorization": "confidential"})
    [letter] = site.letters()
    assert "confidential" not in str(letter)
    monkeypatch.setattr(getattr(site.package, "handlers.credit"), "handle", lambda session, message: None)
    url = f"sqlite:///{tmp_path}/inbox.db"
    result = caller(monkeypatch, capsys)(
        import_module(site.package.name), url, "dead-letters", "replay", str(letter["id"])
    )
    assert (result.code, site.letters()) == (0, [])
    assert stored(site, "event_id", "tenant", "sender") == [("a", None, None)]
