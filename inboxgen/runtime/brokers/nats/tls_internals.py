"""Keeps nats-py before 2.17 from sending plain text although TLS is configured.

Those versions start TLS only if the server requires it. The private names here need
no check at startup: those versions have them, and later ones enforce TLS themselves.
"""

from typing import Any

from nats.aio.client import __version__

from ...deliveries.decisions import Unusable
from .header_internals import RawHeadersClient

_CAN_IGNORE_TLS = __version__.startswith(tuple(f"2.{minor}." for minor in range(17)))


class TlsCheckingClient(RawHeadersClient):
    """A client that raises Unusable instead of omitting TLS."""

    def _connect_command(self) -> bytes:
        # This command has the credentials, and no public hook runs before it.
        if _CAN_IGNORE_TLS and _wants_tls(self) and not _has_started_tls(self):
            raise Unusable(
                f"cannot connect to NATS: nats-py {__version__} would not use TLS, "
                "because the server does not require it. Check the server's tls "
                'settings, and run: pip install "nats-py>=2.17,<3"'
            )
        return super()._connect_command()


def _wants_tls(client: Any) -> bool:
    return "tls" in client.options or any(url.scheme == "tls" for url in client.servers)


def _has_started_tls(client: Any) -> bool:
    scheme: str = client._current_server.uri.scheme
    if scheme in ("ws", "wss"):
        return scheme == "wss"
    is_required = client._server_info.get("tls_required")
    return bool(is_required or client.options.get("tls_handshake_first"))
