"""Shopify's two spellings of its headers, and the count of a dead letter that is sent again."""

import base64
import hmac

import pytest

from tests.runtime.webhooks.verification import SECRET, import_verify

# The spec of the neighboring tests, so that its package is generated only once.
SHOPIFY = "producer: shopify\ndead_letters: true\nlimits: {items: 3, decompressed: 1KiB}\n"


def test_shopify_headers_are_verified_and_read_in_both_spellings(deploy, monkeypatch):
    pytest.importorskip("shopify_app")
    monkeypatch.setenv("SHOPIFY_API_SECRET", SECRET)
    monkeypatch.setenv("SHOPIFY_API_KEY", "key")
    site = deploy(SHOPIFY, "flask-sync")
    site.mount(verify=import_verify(site))
    signature = base64.b64encode(hmac.digest(SECRET.encode(), b"{}", "sha256")).decode()
    requests = [
        {"Shopify-Hmac-Sha256": signature, "Shopify-Webhook-Id": "a"},
        {"X-Shopify-Hmac-Sha256": signature, "X-Shopify-Webhook-Id": "a"},
        {"X-Shopify-Hmac-Sha256": signature, "Shopify-Webhook-Id": "a", "X-Shopify-Webhook-Id": "b"},
        {"Shopify-Hmac-Sha256": signature[::-1], "Shopify-Webhook-Id": "c"},
    ]
    assert [site.post(b"{}", headers) for headers in requests] == [204, 204, 204, 401]
    assert [row["event_id"] for row in site.rows("inbox")] == ["a", "b"]
    assert (len(site.received), site.letters()) == (2, [])


def test_each_delivery_of_a_dead_letter_is_one_attempt(deploy):
    site = deploy(SHOPIFY, "flask-sync").mount(verify=lambda request: True)
    for deliveries in (1, 2, 3):
        assert site.post(b"not JSON", {"X-Shopify-Webhook-Id": "a"}) == 204
        assert [(row["state"], row["attempts"]) for row in site.letters()] == [("dead", deliveries)]
