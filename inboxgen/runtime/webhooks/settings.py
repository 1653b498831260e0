"""What the spec says about an inbox's webhook endpoint."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from logging import Logger
from typing import cast

from ..decoding.delivery import Delivery
from ..decoding.errors import TooLarge
from ..deliveries.settings import DeliverySettings
from .replies import Reply, too_large
from .requests import Request
from .tenant_secrets import TenantSecrets, check_verify

_SUCCESS_STATUSES = (200, 201, 202, 204)


@dataclass(frozen=True, kw_only=True)
class WebhookSettings:
    """The routes of an endpoint, and the limits that apply before anything is stored.

    Attributes:
        name: The inbox's name.
        max_body_bytes: `limits.body` in the spec.
        check_limits: Raises TooLarge if decoding a delivery would exceed a limit.
        methods: The HTTP methods of each route.
        former_paths: The name of each renamed consumer, by the path that it had.
        requires_verify: Whether the routes must be given a `verify` function.
        tenants: Looks up a URL's secrets, if the spec reads its parameters.
        handshake: Returns the reply to a handshake, or None for an event.
        success_status: The status for an event that need not be sent again.
    """

    name: str
    log: Logger
    deliveries: DeliverySettings
    max_body_bytes: int
    check_limits: Callable[[Delivery], object] | None = None
    methods: tuple[str, ...] = ("POST",)
    former_paths: Mapping[str, str] = field(default_factory=dict[str, str])
    requires_verify: bool = False
    tenants: TenantSecrets | None = None
    handshake: Callable[[Request], Reply | None] | None = None
    success_status: int = 204

    def __post_init__(self) -> None:
        status = cast("object", self.success_status)
        if not isinstance(status, int) or status not in _SUCCESS_STATUSES:
            raise ValueError(
                f"success_status must be 200, 201, 202 or 204, got {status!r}. "
                "Pass the number that the provider counts as a success."
            )

    def routes(self, verify: object, on_get: object) -> dict[str, str]:
        """Return the consumer of each path. Raise TypeError for unusable functions."""
        if on_get is not None and not callable(on_get):
            raise TypeError(
                "on_get must be a function that takes the request and returns a "
                f"response, got {type(on_get).__name__}."
            )
        if self.requires_verify and not callable(verify):
            raise TypeError(
                "verify must be a function, or anyone could post events. "
                "Pass the one in this package's verify.py: verify=verify."
            )
        check_verify(verify, self.tenants.parameters if self.tenants else ())
        consumers = {f"/{consumer}": consumer for consumer in self.deliveries.consumers}
        if verify is None:
            # Without `verify`, a gateway may be guarding only the paths that it knows.
            return consumers
        if not callable(verify):
            raise TypeError("verify must be a function that takes the request.")
        # Providers may still post to the path that a consumer had before its rename.
        return {**self.former_paths, **consumers}

    def announces_too_much(self, content_length: str) -> bool:
        """Return whether this Content-Length makes reading the body pointless."""
        try:
            return int(content_length) > self.max_body_bytes
        except ValueError:
            return False

    def body_too_large(self, path: str) -> Reply:
        """Log and reject a request whose body exceeds the limit."""
        reason = f"the body has more than {self.max_body_bytes} bytes"
        return too_large(self.log, path, reason)

    def exceeded_limit(self, delivery: Delivery) -> str | None:
        """Describe the limit that decoding the delivery would exceed, if any."""
        if self.check_limits is None:
            return None
        with suppress(Exception):  # `handle` meets any other error too, and records it
            try:
                self.check_limits(delivery)
            except TooLarge as error:
                return str(error)
        return None
