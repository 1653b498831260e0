"""Gives `verify` only the secrets of the tenant that a request's URL names.

A signature does not cover the URL. So the routes look up the secrets themselves, with
the same values that the key and the message get.
"""

import inspect
import sys
from collections.abc import Callable, Collection, Mapping, Sequence, Set
from dataclasses import dataclass
from logging import Logger
from typing import cast

from ..support.text import describe, printable
from .replies import Reply, retry_after

if sys.version_info >= (3, 14):
    from annotationlib import Format

Secrets = str | Collection[str | None] | None

_MISSING_PARAMETER_RETRY_SECONDS = 60
_FAILED_LOOKUP_RETRY_SECONDS = 5
_SECRETS = "secrets"  # the name of `verify`'s parameter


@dataclass(frozen=True)
class TenantSecrets:
    """The application's lookup, which takes the `parameters` by name."""

    parameters: tuple[str, ...]
    lookup: Callable[..., object]
    log: Logger

    def __post_init__(self) -> None:
        if not _accepts(self.lookup, **dict.fromkeys(self.parameters)):
            names = ", ".join(self.parameters)
            raise TypeError(
                f"secrets_of must be a function `secrets_of({names})` that returns "
                f"that tenant's secrets, because the spec reads {names} from the URL. "
                "Otherwise, one tenant could post another's events."
            )

    def values_in(
        self, consumer: str, url_values: Mapping[str, object]
    ) -> dict[str, str] | Reply:
        """Return the parameters' values, or log and postpone a request without one."""
        for name in self.parameters:
            if url_values.get(name) is None:
                self.log.error(
                    "%s: responding with 503: the spec reads property.%s, but the "
                    "route has no such parameter. Add the routes with a prefix that "
                    "contains {%s}, or <%s> in Flask.",
                    consumer,
                    *[name] * 3,
                )
                return retry_after(_MISSING_PARAMETER_RETRY_SECONDS)
        # Any other parameter may be a secret, and must not be stored.
        values = {name: str(url_values[name]) for name in self.parameters}
        # No tenant has such a name, and a lookup on PostgreSQL would raise.
        has_nul = any("\0" in value for value in values.values())
        return self.unknown(consumer, values) if has_nul else values

    def unknown(self, consumer: str, values: Mapping[str, str]) -> Reply:
        """Log and reject a request whose tenant has no secret."""
        self.log.warning(
            "%s: responding with 401: secrets_of returned no secret for %s",
            consumer,
            _describe_values(values),
        )
        return Reply(401)

    def failed(
        self, consumer: str, values: Mapping[str, str], error: Exception
    ) -> Reply:
        """Log and postpone a request whose lookup raised. A 4xx could end retries."""
        self.log.error(
            "%s: responding with 503: secrets_of failed for %s: %s",
            consumer,
            _describe_values(values),
            describe(error),
        )
        return retry_after(_FAILED_LOOKUP_RETRY_SECONDS)


def route_name(consumer: str, values: Mapping[str, str]) -> str:
    """Name a route in the log, with its tenant if it has one."""
    return f"{consumer} ({_describe_values(values)})" if values else consumer


def usable_secrets(found: object) -> list[str]:
    """List a lookup's secrets without the blank ones, with which anyone can sign."""
    candidates: Collection[object] = [found]
    if isinstance(found, Sequence | Set) and not isinstance(found, str):
        candidates = cast("Collection[object]", found)
    secrets: list[str] = []
    for secret in candidates:
        if not isinstance(secret, str | None):
            raise TypeError(
                "it must return a string, a list of strings or None, but its result "
                f"has a value of the type {type(secret).__name__}"
            )
        if secret and secret.strip():
            # As in the environment, a file's line break or a column's padding is not
            # part of the secret. The exact value stays valid, for a sender that has it.
            secrets += dict.fromkeys((secret.strip(), secret))
    return secrets


def check_verify(verify: object, parameters: Sequence[str]) -> None:
    """Raise TypeError if `verify` was written before the parameters came or went."""
    declared = _parameters_of(verify).get(_SECRETS)
    if parameters and not (declared and _accepts(verify, None, secrets=None)):
        raise TypeError(
            "verify must be a function `verify(request, secrets)` that accepts only "
            f"those secrets, because the spec reads {', '.join(parameters)} from the "
            "URL. Otherwise, one tenant could post another's events. With a preset, "
            "delete verify.py, and run `inboxgen new` again."
        )
    if not parameters and declared and not _accepts(verify, None):
        raise TypeError(
            "verify requires `secrets`, but the spec reads no tenant from the URL. "
            "Read it with a `property` path. Or, with a preset, delete verify.py, "
            "and run `inboxgen new` again."
        )


def _parameters_of(function: object) -> Mapping[str, inspect.Parameter]:
    signature = _signature_of(function)
    return signature.parameters if signature else {}


def _accepts(function: object, /, *arguments: object, **keywords: object) -> bool:
    signature = _signature_of(function)
    if signature is None:
        return False
    try:
        signature.bind(*arguments, **keywords)
    except TypeError:
        return False
    return True


def _signature_of(function: object) -> inspect.Signature | None:
    if not callable(function):
        return None
    try:
        if sys.version_info >= (3, 14):
            # An unquoted annotation can name an import under TYPE_CHECKING.
            declared = inspect.signature(function, annotation_format=Format.FORWARDREF)
        else:
            declared = inspect.signature(function)
    except ValueError:  # Some built-in functions have none.
        return None
    return declared


def _describe_values(values: Mapping[str, str]) -> str:
    pairs = (f"{name}={value}" for name, value in values.items())
    return printable(", ".join(pairs), limit=200)
