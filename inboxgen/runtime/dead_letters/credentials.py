"""Recognizes credentials: by a header's name, or inside the value of another header.

Proxies repeat the request's URL and its credentials under names of their own choosing.
"""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Any
from urllib.parse import unquote

from ..support.text import as_text

# Patterns for the lower-case names of headers and parameters that hold credentials.
# The name of a query parameter starts with its `?` or `&`.
_NAMES = (
    r"authorization|cookie|credential|passw(or)?d|secret|jwt",
    r"(api|access|auth|functions|private|subscription)[-_]?key",
    r"(^|[-_?&])auth(entication)?$",
    r"(?<!idempotency[-_])token$",
)
WEBHOOK_NAMES = (
    r"signature|hmac|-sig$",  # These let anyone post the same event again.
    r"^[?&](code|key|sig)$",  # The keys of Azure's and Google's gateways.
)
# A word, and the separator that makes it a name in a URL, in JSON or in a header line.
_WORD = re.compile(r'(?P<name>[?&]?[\w-]+)(?P<separator>=|\\u003d|\\?":|: )?')
# Patterns for the text in front of a credential that has no name.
_PREFIXES = (
    r"\b(?i:bearer) ",
    r"\bBasic (?=\S{1,40}[A-Z0-9=])",  # Followed by base64, not by a word.
    r"://[^/\s:@]*:(?=[^/\s@]*@)",  # The password in a URL.
)
_PREFIX = re.compile("|".join(_PREFIXES))
_TOKEN_PARAMETER = re.compile(r'token=([^&\s"]+)')
_MIN_SECRET_LENGTH = 8  # A shorter value occurs in other headers by chance.
_MAX_SECRETS = 50  # Every header is searched for each of them.
_MAX_ENCODINGS = 4  # A URL inside a URL is percent-encoded again.
_REDACTED = "(redacted)"


class Credentials:
    """Finds credentials. `more_names` are patterns for those of one transport."""

    def __init__(self, more_names: Sequence[str] = ()) -> None:
        self._name = re.compile("|".join((*_NAMES, *more_names)))

    def is_credential(self, name: str) -> bool:
        """Return whether a header or parameter with this name holds a credential."""
        return self._name.search(name.lower()) is not None

    def secrets_in(self, headers: Iterable[tuple[str, object]]) -> list[str]:
        """Return the credentials that another header may repeat without a name."""
        tokens = os.environ.get("WEBHOOK_TOKEN", "")
        # The user owns verify.py. One from an earlier release has a single token.
        secrets = [tokens, *map(str.strip, tokens.split(","))]
        for name, value in headers:
            text = as_text(value)
            if self.is_credential(name):
                # The second is the value without a scheme such as Bearer.
                secrets += [text, text.partition(" ")[2]]
            secrets += map(unquote, _TOKEN_PARAMETER.findall(text))
        usable = (
            secret
            for secret in dict.fromkeys(secrets)
            if len(secret) >= _MIN_SECRET_LENGTH
        )
        return list(islice(usable, _MAX_SECRETS))

    def mask(self, value: Any, secrets: Sequence[str]) -> object:
        """Cut a header's value at its first credential, if it has one."""
        match value:
            case str():
                return self._mask_text(value, secrets)
            case bytes() | bytearray():
                # Latin-1 maps every byte to one character, and back.
                return self._mask_text(value.decode("latin-1"), secrets).encode(
                    "latin-1", "replace"
                )
            case {**table}:
                return {
                    name: (
                        _REDACTED
                        if self.is_credential(as_text(name))
                        else self.mask(table[name], secrets)
                    )
                    for name in table
                }
            case [*items]:
                return [self.mask(item, secrets) for item in items]
            case _:
                return value

    def _mask_text(self, text: str, secrets: Sequence[str]) -> str:
        """Drop the rest too: once decoded, a credential has no certain end."""
        masked = text
        for _ in range(_MAX_ENCODINGS + 1):
            start = min(self._credential_starts(text, secrets), default=None)
            if start is not None:
                masked = text = text[:start] + _REDACTED
            if "%" not in text:
                break
            text = unquote(text)
        return masked

    def _credential_starts(self, text: str, secrets: Sequence[str]) -> Iterator[int]:
        for word in _WORD.finditer(text):
            if word["separator"] and self.is_credential(word["name"]):
                yield word.end()
        if prefix := _PREFIX.search(text):
            yield prefix.end()
        for secret in secrets:
            if secret in text:
                yield text.index(secret)
