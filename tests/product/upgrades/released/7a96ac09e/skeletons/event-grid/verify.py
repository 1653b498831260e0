"""Checks that a request has the secret token that you gave to the sender.

The sender passes it as `Authorization: Bearer TOKEN`, or as `?access_token=TOKEN` in
the endpoint's URL. Use HTTPS. This module hides the token in the access logs of uvicorn
and Flask's own server. Keep such a URL out of those of other servers and proxies too.
"""

import hmac
import logging
import re

from flask import Request

from .webhook.settings import required_list

TOKENS = required_list("WEBHOOK_TOKEN", "a long random string that the sender has")


def verify(request: Request) -> bool:
    """Return whether the request has one of the tokens."""
    scheme, _, token = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "bearer":
        token = request.args.get("access_token", "")
    return any(hmac.compare_digest(token.encode(), known.encode()) for known in TOKENS)


def _hide_token(record: logging.LogRecord) -> bool:
    if isinstance(record.args, tuple):  # uvicorn's formatter needs them separately.
        record.args = tuple(
            (
                re.sub(r"(?<=token=)\S+", "(redacted)", part)
                if isinstance(part, str)
                else part
            )
            for part in record.args
        )
    return True


logging.getLogger("uvicorn.access").addFilter(_hide_token)
logging.getLogger("werkzeug").addFilter(_hide_token)
