"""A NATS connection on which every request is answered, rejected or timed out."""

import asyncio
import json
import logging
from contextlib import suppress
from random import sample
from typing import Any

from nats.aio.msg import Msg
from nats.errors import Error, NoRespondersError, NoServersError, SecureConnWantedError

from ...decoding.delivery import describe_error
from ...deliveries.decisions import Unreachable, Unusable
from ...worker.protocol import Rejected
from ..tls import CONTEXT_SETTINGS
from .headers import RawHeaders
from .nats_internals import TlsCheckingClient, require_header_methods

TIMEOUT_SECONDS = 5
NANOSECONDS = 10**9  # per second; the unit of JetStream's durations
_LATE_REPLY_SECONDS = 0.25
_PULL_FINISHED = ("404", "408")  # no messages; request expired
_client_log = logging.getLogger("nats")  # `run` removes credentials from its records


class Denied(Rejected):
    """The user lacks the permission for a subject."""


class JetStreamError(Rejected):
    """JetStream has answered a request with an error."""

    def __init__(self, subject: str, error: dict[str, Any]) -> None:
        super().__init__(f"{subject}: {error.get('description')}")
        self.code = error.get("err_code")


class Connection:
    """Sends one request at a time. It does not reconnect, because the worker does."""

    def __init__(self) -> None:
        self.client: Any = TlsCheckingClient()
        self._last_error: Exception | None = None
        self._subject = ""
        self._denial: asyncio.Future[str] = asyncio.Future()
        self._pulled: asyncio.Queue[Msg] = asyncio.Queue()
        self._inbox = ""
        self._pull_count = 0

    async def open(self, url: str, user_settings: dict[str, Any]) -> None:
        """Connect to one of the comma-separated servers in `url`."""
        require_header_methods()
        settings = {
            "servers": url.split(","),
            "connect_timeout": TIMEOUT_SECONDS,
            "flush_timeout": TIMEOUT_SECONDS,
            **user_settings,
            "allow_reconnect": False,
            "max_reconnect_attempts": 1,  # also applies to the first connection
            "reconnect_time_wait": 0,
            "error_cb": self._on_error,
        }
        try:
            await self._connect(settings)
        except NoServersError as error:
            cause = describe_error(self._last_error or error)
            if isinstance(self._last_error, TimeoutError):  # which has no text
                seconds = settings["connect_timeout"]
                cause = f"no server answered within {seconds} seconds"
            raise Unreachable(
                f"cannot connect to NATS: {cause}. Check the broker URL."
            ) from None
        except SecureConnWantedError:
            raise Unusable(
                "cannot connect to NATS: the server does not offer TLS. Check the "
                "broker URL, and the server's tls settings."
            ) from None
        except (OSError, Error) as error:
            cause = describe_error(error)
            uses_tls = "tls://" in url or "tls" in settings
            fix = CONTEXT_SETTINGS.fix_for(cause, uses_tls=uses_tls)
            raise Unreachable(f"cannot connect to NATS: {cause}{fix}") from None
        self._inbox = self.client.new_inbox()
        await self.client.subscribe(f"{self._inbox}.*", cb=self._pulled.put)

    async def close(self) -> None:
        """Disconnect."""
        with suppress(OSError):  # the connection is already broken
            await asyncio.wait_for(self.client.close(), TIMEOUT_SECONDS)

    async def request(
        self, subject: str, body: bytes, headers: RawHeaders | None = None
    ) -> bytes:
        """Publish a message, and return the body of the reply."""
        self._watch_for_denial(subject)
        reply: asyncio.Task[Msg] = asyncio.create_task(
            self.client.request(subject, body, TIMEOUT_SECONDS, headers=headers)
        )
        outcomes: list[asyncio.Future[Any]] = [reply, self._denial]
        try:
            await asyncio.wait(outcomes, return_when=asyncio.FIRST_COMPLETED)
            self._raise_if_denied()
            return reply.result().data
        finally:
            reply.cancel()

    async def publish(
        self, subject: str, body: bytes, headers: RawHeaders | None = None
    ) -> dict[str, Any]:
        """Publish a message to JetStream, and return its response."""
        response: dict[str, Any] = json.loads(
            await self.request(subject, body, headers)
        )
        if "error" in response:
            raise JetStreamError(subject, response["error"])
        return response

    async def call(self, endpoint: str, **arguments: object) -> dict[str, Any]:
        """Call the JetStream API. nats-py's models omit some consumer limits."""
        body = json.dumps(arguments).encode() if arguments else b""
        try:
            return await self.publish(f"$JS.API.{endpoint}", body)
        except NoRespondersError:
            raise Unreachable(
                "JetStream does not answer. Enable it for this account."
            ) from None

    async def pull(
        self, stream: str, durable: str, count: int, seconds: float
    ) -> list[Msg]:
        """Return up to `count` messages, waiting `seconds` for the first.

        nats-py's fetch() cannot distinguish an idle stream from a silent connection.
        """
        while not self._pulled.empty():
            late = self._pulled.get_nowait()
            if late.reply:
                return [late]

        self._pull_count += 1
        inbox = f"{self._inbox}.{self._pull_count}"
        subject = f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{durable}"
        request = {
            "batch": count,
            "expires": int(seconds * NANOSECONDS),
            "no_wait": True,
        }
        self._watch_for_denial(subject)
        await self.client.publish(subject, json.dumps(request).encode(), reply=inbox)

        messages: list[Msg] = []
        try:
            async with asyncio.timeout(seconds + _LATE_REPLY_SECONDS):
                while len(messages) < count:
                    message = await self._pulled.get()
                    if message.reply:  # a status message has no reply subject
                        messages.append(message)
                    elif message.subject == inbox:
                        _check_status(message)
                        break
        except TimeoutError:
            self._raise_if_denied()
            # This fails if the connection is silent or the consumer has been deleted.
            await self.call(f"CONSUMER.INFO.{stream}.{durable}")
        return messages

    async def _connect(self, settings: dict[str, Any]) -> None:
        """Skip frozen servers. nats-py stops at the first that accepts a socket."""
        for servers in _server_orders(settings):
            order = {"servers": servers, "dont_randomize": True}
            with suppress(TimeoutError):  # _on_error() has received it
                await self.client.connect(**settings | order)
                return
            await self.close()
            self.client = TlsCheckingClient()
        raise NoServersError

    def _watch_for_denial(self, subject: str) -> None:
        self._subject = subject.lower()  # nats-py converts errors to lower case
        self._denial = asyncio.Future()

    def _raise_if_denied(self) -> None:
        if self._denial.done():
            raise Denied(f"{self._denial.result()}. Grant the user this permission.")

    async def _on_error(self, error: Exception) -> None:
        """Receive an error. NATS reports a denied request here, and never replies."""
        self._last_error = error
        text = str(error)
        is_denial = (
            f'violation for publish to "{self._subject}"' in text
            or "violation for subscription" in text
        )
        if is_denial and not self._denial.done():
            self._denial.set_result(text)
        elif self.client.is_connected:
            _client_log.warning("%s", error)


def _server_orders(settings: dict[str, Any]) -> list[Any]:
    """Put each server first once. Omit none, as one tls:// requires TLS of them all."""
    servers: list[str] | str = settings["servers"]
    if not isinstance(servers, list):  # one URL from connection_settings()
        return [servers]
    if not settings.get("dont_randomize"):
        servers = sample(servers, len(servers))
    return [servers[first:] + servers[:first] for first in range(len(servers))]


def _check_status(message: Msg) -> None:
    headers = message.headers or {}
    status = headers.get("Status")
    if status not in _PULL_FINISHED:
        raise ConnectionError(
            f"cannot pull messages: {status} {headers.get('Description', '')}"
        )
