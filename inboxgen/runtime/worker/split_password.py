"""Hides a password that a broker's client has split at an unescaped /, ?, # or [.

The client takes a part of it for the host or port, and quotes that in its errors. Such
a URL cannot be rejected, because a virtual host or a socket's path may contain an @.
"""

import re

# RabbitMQ, NATS and Celery accept a list of URLs.
_URL_SEPARATOR = re.compile(r"[,;\s](?=\s*[\w+]+://)")
# The password can reach up to the last @ before the query's first value.
_QUERY = re.compile(r"\?[\w.]+=.*")
_SPLIT_PASSWORD = re.compile(r"://[^:/]*:(.*[/?#\[].*)@")
_FIX = "Percent-encode the broker URL's password, such as @ as %40 and / as %2F."
_NATS_SCHEMES = ("nats://", "tls://", "ws://", "wss://")
# nats-py does not decode a URL's password.
_NATS_FIX = (
    "Remove the user and the password from the broker URL. Set `broker.connection: "
    "own` in the spec, run `inboxgen new` on it, and return them as `user` and "
    "`password` from connection_settings() in connection.py."
)


def hide_split_password(error: object, broker_url: str | None) -> str:
    """Return the text of a connection error without the parts of such a password."""
    text = str(error)
    passwords: list[str] = []
    for url in _URL_SEPARATOR.split(broker_url or ""):
        passwords += _SPLIT_PASSWORD.findall(_QUERY.sub("", url))
    if not passwords:
        return text
    for word in re.findall(r"\w+", " ".join(passwords)):
        # Clients convert a host to lowercase.
        text = re.sub(rf"\b{word}\b", "***", text, flags=re.IGNORECASE)
    is_nats = (broker_url or "").startswith(_NATS_SCHEMES)
    return f"{text.rstrip('.')}. {_NATS_FIX if is_nats else _FIX}"
