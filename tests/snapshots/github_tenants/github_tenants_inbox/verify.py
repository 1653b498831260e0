"""Checks that a request comes from GitHub."""

import hmac

from fastapi import Request


def verify(request: Request, secrets: list[str]) -> bool:
    """Return whether the body has a valid signature. GitHub signs no headers."""
    body: bytes = request.state.raw_body
    signature = request.headers.get("x-hub-signature-256", "").encode()
    return any(
        hmac.compare_digest(signature, _sign(body, secret)) for secret in secrets
    )


def _sign(body: bytes, secret: str) -> bytes:
    return b"sha256=" + hmac.new(secret.encode(), body, "sha256").hexdigest().encode()
