"""Secrets, providers' signatures, and the generated function that verifies a request."""

import base64
import hmac
import sys
import time
from datetime import UTC, datetime

import pytest

SECRET = "whsec_" + base64.b64encode(b"only for these tests.").decode()
OTHER_SECRET = "whsec_" + base64.b64encode(b"some other sender.").decode()
PUBLIC_KEY = "whpk_" + base64.b64encode(bytes(range(32))).decode()
BEARER = {"authorization": f"Bearer {SECRET}"}
# The library and the environment variables that each verify.py needs.
NEEDS = {
    "stripe": ("stripe", ["STRIPE_WEBHOOK_SECRET"]),
    "github": ("hmac", ["GITHUB_WEBHOOK_SECRET"]),
    "shopify": ("shopify_app", ["SHOPIFY_API_SECRET", "SHOPIFY_API_KEY"]),
    "slack": ("slack_sdk", ["SLACK_SIGNING_SECRET"]),
    "standard-webhooks": ("standardwebhooks", ["WEBHOOK_SECRET"]),
    "svix": ("standardwebhooks", ["WEBHOOK_SECRET"]),
    "pubsub": ("cachecontrol", ["PUBSUB_AUDIENCE", "PUBSUB_SERVICE_ACCOUNT"]),
    "event-grid": ("hmac", ["WEBHOOK_TOKEN"]),
    "cloudevents": ("hmac", ["WEBHOOK_TOKEN"]),
}
# An event in the format of every preset that signs the body.
EVENT = '{"id": "e", "event_id": "e", "type": "t", "event": {"type": "t"}, "data": {"object": {"name": "Zoë"}}}'


def signed(producer, body, secret=SECRET, age=0):
    """Return the headers that the provider sends with a body. The signature is first."""
    library = pytest.importorskip(NEEDS[producer][0])
    now = int(time.time()) - age
    digest = hmac.digest(secret.encode(), body.encode(), "sha256")
    if producer == "stripe":
        return {"Stripe-Signature": library.WebhookSignature.generate_signature_header(body, secret, now)}
    if producer == "github":
        return {"X-Hub-Signature-256": f"sha256={digest.hex()}", "X-GitHub-Delivery": "e"}
    if producer == "shopify":
        return {"X-Shopify-Hmac-Sha256": base64.b64encode(digest).decode(), "X-Shopify-Webhook-Id": "e"}
    if producer == "slack":
        signature = library.signature.SignatureVerifier(secret).generate_signature(timestamp=str(now), body=body)
        return {"X-Slack-Signature": signature, "X-Slack-Request-Timestamp": str(now)}
    prefix = "svix" if producer == "svix" else "webhook"
    signature = library.Webhook(secret).sign("e", datetime.fromtimestamp(now, UTC), body)
    return {f"{prefix}-signature": signature, f"{prefix}-id": "e", f"{prefix}-timestamp": str(now)}


def import_verify(site):
    sys.modules.pop(f"{site.package.name}.verify", None)
    return site.package.verify.verify
