"""Decides which deliveries share a row of the dead-letter table."""

import re
from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Protocol

from ..inbox.definition import Key
from .headers import producer_headers, write_headers
from .keys import identify
from .shared_bodies import PREFIX_LENGTH

_Headers = Mapping[str, object]
_Parts = Mapping[str, object]

_MAX_EARLIER_BODIES = 100


class BodyCounter:
    """A number in a JSON body, which a producer changes when it resends a message."""

    def __init__(self, field: str) -> None:
        self._pattern = re.compile(rb'("%b"\s*:\s*)([0-9]{1,9})' % field.encode())

    def remove(self, body: bytes) -> bytes:
        """Return the part of a body that is the same in every delivery."""
        return self._pattern.sub(rb"\1", body, count=1)

    def earlier_bodies(self, body: bytes) -> Iterator[bytes]:
        """Yield the body with each lower number, latest first."""
        if counter := self._pattern.search(body):
            for number in reversed(range(min(int(counter[2]), _MAX_EARLIER_BODIES))):
                yield self._pattern.sub(rb"\g<1>%d" % number, body, count=1)


class SubstituteKey(Protocol):
    """Replaces the headers in the identity of a request. See held_requests.py."""

    @property
    def keeps_crashed_rows(self) -> bool:
        """Whether equal deliveries must still find the row after it has crashed."""
        ...

    def parts(self, headers: _Headers) -> _Parts:
        """Return what distinguishes messages that have the same body and no key."""
        ...


class Identities:
    """Hashes a message's consumer, key and body. Without a key, its headers are used.

    Every `consumer` is a stored name.
    """

    def __init__(
        self,
        *,
        substitute_key: SubstituteKey | None = None,
        counter: BodyCounter | None = None,
    ) -> None:
        self.counter = counter
        self.keeps_crashed_rows = bool(
            substitute_key and substitute_key.keeps_crashed_rows
        )
        self._substitute_key = substitute_key.parts if substitute_key else _sent_headers
        self._differs_from_former = bool(substitute_key or counter)
        # Without a cache, each item would hash the whole body again.
        self._cached_prefix = lru_cache(maxsize=8)(self._hash_prefix)

    def identity_of(
        self, consumer: str, key: Key | None, body: bytes, headers: _Headers
    ) -> bytes:
        """Return the identity of a message's row."""
        return identify(consumer, self._parts(key, headers), self.without_counter(body))

    def former_identities(
        self, consumer: str, key: Key | None, body: bytes, headers: _Headers
    ) -> list[bytes]:
        """Return the identities in dead letters of earlier releases, latest first."""
        if not self._differs_from_former:
            return []
        return list(self._former(consumer, key, body, headers))

    def shares_body(self, headers: _Headers) -> bool:
        """Return whether a message is stored as an index into a shared body."""
        return False

    def body_prefix(self, consumer: str, body: bytes) -> bytes:
        """Return the start of the identities of all items that share this body."""
        return self._cached_prefix(consumer, body)

    def without_counter(self, body: bytes) -> bytes:
        """Return the part of a body that is the same in every delivery."""
        return self.counter.remove(body) if self.counter else body

    def _parts(self, key: Key | None, headers: _Headers) -> _Parts:
        return self._substitute_key(headers) if key is None else key.columns()

    def _former(
        self, consumer: str, key: Key | None, body: bytes, headers: _Headers
    ) -> Iterator[bytes]:
        parts = _sent_headers(headers) if key is None else key.columns()
        yield identify(consumer, parts, body)
        if self.counter:
            for earlier in self.counter.earlier_bodies(body):
                yield identify(consumer, parts, earlier)

    def _hash_prefix(self, consumer: str, body: bytes) -> bytes:
        return identify(consumer, {}, self.without_counter(body))[:PREFIX_LENGTH]


def _sent_headers(headers: _Headers) -> _Parts:
    return {"headers": [write_headers(producer_headers(headers))]}
