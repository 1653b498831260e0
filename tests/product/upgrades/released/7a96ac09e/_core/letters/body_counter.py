"""Finds the number that a producer changes in the body when it resends a message."""

import re
from collections.abc import Iterator

_MAX_EARLIER_BODIES = 100


class BodyCounter:
    """A numeric field of a JSON body, which does not distinguish messages."""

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
