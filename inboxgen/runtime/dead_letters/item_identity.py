"""Identifies the items of a body that only a user's decoder can split."""

from collections.abc import Mapping

from ..decoding.delivery import ITEM_HEADER
from ..inbox.definition import Key
from .identity import Identities
from .keys import identify
from .shared_bodies import PREFIX_LENGTH

_Headers = Mapping[str, object]


class ItemIdentities(Identities):
    """Items have the same body, so their index distinguishes them."""

    def identity_of(
        self, consumer: str, key: Key | None, body: bytes, headers: _Headers
    ) -> bytes:
        """Return the identity of a message's row. An item's starts like its body's."""
        if not self.shares_body(headers):
            return super().identity_of(consumer, key, body, headers)
        parts = {ITEM_HEADER: headers[ITEM_HEADER], **self._parts(key, headers)}
        item = identify(consumer, parts)
        return self.body_prefix(consumer, body) + item[PREFIX_LENGTH:]

    def former_identities(
        self, consumer: str, key: Key | None, body: bytes, headers: _Headers
    ) -> list[bytes]:
        """Return the identities in dead letters of earlier releases, latest first."""
        if self.shares_body(headers):
            body = f"{headers[ITEM_HEADER]!a}:".encode() + body
        return list(self._former(consumer, key, body, headers))

    def shares_body(self, headers: _Headers) -> bool:
        """Return whether a message is stored as an index into a shared body."""
        return ITEM_HEADER in headers
