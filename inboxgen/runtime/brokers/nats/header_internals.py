"""Overrides the private methods with which nats-py reads and writes headers.

nats-py loses repeated names and binary values, and has no public hook to keep them.
"""

from typing import Any

from nats.aio.client import Client
from nats.protocol import command

from ...text import as_text
from ..client_names import require_client_names
from .headers import RawHeaders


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
    """A client that uses RawHeaders."""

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
