"""Checks that a request comes from Pub/Sub: `pip install google-auth cachecontrol`.

Enable authentication on the push subscription.
"""

import requests
from cachecontrol import CacheControl
from flask import Request
from google.auth.transport.requests import Request as Transport
from google.oauth2.id_token import verify_token

from .webhook.settings import required_list

AUDIENCES = required_list(
    "PUBSUB_AUDIENCE", "the subscription's audience, by default the endpoint's URL"
)
SERVICE_ACCOUNTS = required_list(
    "PUBSUB_SERVICE_ACCOUNT", "the email of the subscription's service account"
)
CERTIFICATES_URL = "https://www.googleapis.com/oauth2/v1/certs"
ISSUERS = ("accounts.google.com", "https://accounts.google.com")
CLOCK_SKEW_SECONDS = 30
# Without a cache, every request would download the certificates.
TRANSPORT = Transport(CacheControl(requests.Session()))


def verify(request: Request) -> bool:
    """Return whether Google issued the request's token to a listed service account."""
    scheme, _, token = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "bearer":
        return False
    try:
        claims = verify_token(
            token, TRANSPORT, AUDIENCES, CERTIFICATES_URL, CLOCK_SKEW_SECONDS
        )
    except ValueError:
        return False
    # Any Google account can get a token for this audience, so check whose it is.
    return (
        claims.get("iss") in ISSUERS
        and claims.get("email") in SERVICE_ACCOUNTS
        and claims.get("email_verified") is True
    )
