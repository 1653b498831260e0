"""Checks that a request comes from Slack: `pip install slack-sdk`."""

import logging
import time

from flask import Request
from slack_sdk.signature import SignatureVerifier

from .webhook.settings import required_list

SECRETS = required_list("SLACK_SIGNING_SECRET", "the app's signing secret")
VERIFIERS = [SignatureVerifier(secret) for secret in SECRETS]
_log = logging.getLogger(__name__)


def verify(request: Request) -> bool:
    """Return whether the request has a valid and recent signature."""
    body: bytes = request.get_data()
    headers = dict(request.headers)
    if _is_stale(request.headers.get("x-slack-request-timestamp", "")):
        _log.warning(
            "The timestamp is over five minutes off. Check the server's clock."
        )
        return False
    return any(verifier.is_valid_request(body, headers) for verifier in VERIFIERS)


def _is_stale(timestamp: str) -> bool:
    """Repeat a check of the library, which does not say why it rejects a request."""
    try:
        return abs(time.time() - float(timestamp)) > 5 * 60
    except ValueError:
        return False
