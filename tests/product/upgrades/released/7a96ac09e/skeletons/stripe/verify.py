"""Checks that a request comes from Stripe: `pip install stripe`."""

import logging

from flask import Request
from stripe import SignatureVerificationError, WebhookSignature

from .webhook.settings import required_list

SECRETS = required_list("STRIPE_WEBHOOK_SECRET", "the endpoint's signing secret")
MAX_AGE_SECONDS = 300
_log = logging.getLogger(__name__)


def verify(request: Request) -> bool:
    """Return whether the request has a valid and recent signature."""
    body: bytes = request.get_data()
    signature = request.headers.get("stripe-signature", "")
    if any(_is_signed(body, signature, secret, MAX_AGE_SECONDS) for secret in SECRETS):
        return True
    if any(_is_signed(body, signature, secret, None) for secret in SECRETS):
        _log.warning("The signature's timestamp is too old. Check the server's clock.")
    else:
        _log.warning("No secret in STRIPE_WEBHOOK_SECRET matches the signature.")
    return False


def _is_signed(body: bytes, signature: str, secret: str, max_age: int | None) -> bool:
    if not signature.isascii():
        return False
    try:
        WebhookSignature.verify_header(  # pyright: ignore[reportUnknownMemberType]
            body.decode(), signature, secret, max_age
        )
    except (SignatureVerificationError, UnicodeDecodeError):
        return False
    return True
