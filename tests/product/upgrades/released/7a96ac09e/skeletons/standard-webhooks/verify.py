"""Checks a Standard Webhooks signature: `pip install "standardwebhooks>=1.4"`."""

import logging

from flask import Request, Response
from standardwebhooks import Webhook, WebhookVerificationError

from .webhook.settings import required_list

SECRETS = required_list("WEBHOOK_SECRET", "the endpoint's whsec_ secret")
WEBHOOKS = [Webhook(secret) for secret in SECRETS]
# Must match the key's header in the spec, so that the signature covers the key.
HEADER_PREFIX = "webhook-"
_log = logging.getLogger(__name__)


def verify(request: Request) -> bool | Response:
    """Return whether the signature is valid and recent, or answer a challenge."""
    if challenge := request.headers.get("webhook-challenge"):
        # The response has room for only one secret's answer.
        answer = WEBHOOKS[0].endpoint_verification_response(challenge)
        return Response(b"", 204, {"webhook-challenge-response": answer})
    body: bytes = request.get_data()
    headers = {
        f"webhook-{name}": request.headers.get(HEADER_PREFIX + name, "")
        for name in ("id", "timestamp", "signature")
    }
    reason = ""
    for webhook in WEBHOOKS:
        try:
            webhook.verify(body, headers, json_parse=False)
        except WebhookVerificationError as error:
            reason = str(error)
        else:
            return True
    _log.warning("%s", reason)
    return False
