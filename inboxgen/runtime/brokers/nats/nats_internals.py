"""Overrides private methods of nats-py, which has no public hooks for these needs."""

from typing import Any

from nats.aio.client import Client, __version__
from nats.protocol import command

from ...deliveries.decisions import Unusable
from ...support.text import as_text
from ..client_names import require_client_names
from .headers import RawHeaders

_CAN_IGNORE_TLS = __version__.startswith(tuple(f"2.{minor}." for minor in range(17)))


def require_header_methods() -> None:
    """Raise Unusable unless nats-py has what RawHeadersClient overrides and calls."""
    purpose = "read and copy every message's headers"
    overridden = ("_process_headers", "_process_msg", "_send_publish")
    called = ("_send_command", "_flush_pending")
    require_client_names(
        Client, *overridden, *called, library="nats-py", purpose=purpose
    )
    require_client_names(command, "hpub_cmd", library="nats-py", purpose=purpose)


class RawHeadersClient(Client):
    """Uses RawHeaders, because nats-py loses repeated names and binary values."""

    async def _process_headers(self, headers: bytes | None) -> dict[str, str] | None:
        return RawHeaders.parse(headers) if headers else None

    async def _process_msg(
        self, sid: int, subject: bytes, reply: bytes, data: bytes, headers: bytes
    ) -> None:
        # A subject that is not UTF-8 would end the client's read loop.
        await super()._process_msg(sid, as_text(subject).encode(), reply, data, headers)

    async def _send_publish(
        self,
        subject: str,
        reply: str,
        payload: bytes,
        payload_size: int,
        headers: dict[str, Any] | None,
    ) -> None:
        if isinstance(headers, RawHeaders):
            untyped: Any = command
            await self._send_command(
                untyped.hpub_cmd(subject, reply, headers.encode(), payload)
            )
            await self._flush_pending()
        else:
            await super()._send_publish(subject, reply, payload, payload_size, headers)


class TlsCheckingClient(RawHeadersClient):
    """Raises Unusable instead of sending plain text although TLS is configured.

    Before 2.17, nats-py starts TLS only if the server requires it. These private names
    need no check at startup: those versions have them, and later ones enforce TLS.
    """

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
