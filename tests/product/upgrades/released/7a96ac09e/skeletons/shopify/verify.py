"""Checks that a request comes from Shopify: `pip install shopifyapp`."""

from flask import Request
from shopify_app import ShopifyApp
from shopify_app.types import RequestInput

from .webhook.settings import required_list, required_setting

SECRETS = required_list("SHOPIFY_API_SECRET", "the app's client secret")
CLIENT_ID = required_setting("SHOPIFY_API_KEY", "the app's client ID")
APPS = [ShopifyApp(client_id=CLIENT_ID, client_secret=secret) for secret in SECRETS]


def verify(request: Request) -> bool:
    """Return whether the body has a valid signature. Shopify signs no headers."""
    body: bytes = request.get_data()
    try:
        text = body.decode()
    except UnicodeDecodeError:
        return False
    # The library raises TypeError for a signature that is not ASCII.
    headers = {
        name: value for name, value in request.headers.items() if value.isascii()
    }
    received = RequestInput(
        method=request.method, headers=headers, url=str(request.url), body=text
    )
    return any(app.verify_webhook_req(received).ok for app in APPS)
