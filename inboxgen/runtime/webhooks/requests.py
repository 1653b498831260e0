"""A request, independent of the web framework."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple


class Request(NamedTuple):
    """A request whose body is within the limit, and which has been verified."""

    consumer: str
    method: str
    header_pairs: tuple[tuple[str, str], ...]  # in order, with lower-case names
    headers: Mapping[str, str]  # the first value of each
    body: bytes
    parameters: Mapping[str, str]  # those of the URL that the spec reads

    @classmethod
    def of(
        cls,
        consumer: str,
        method: str,
        header_pairs: Iterable[tuple[str, str]],
        body: bytes,
        parameters: Mapping[str, str] | None = None,
    ) -> "Request":
        """Build a request from the headers as they were received."""
        pairs = tuple((name.lower(), value) for name, value in header_pairs)
        headers: dict[str, str] = {}
        for name, value in pairs:
            # The key must come from the value that `verify` saw, which is the first.
            headers.setdefault(name, value)
        return cls(consumer, method, pairs, headers, body, parameters or {})


class AmbiguousId(Exception):
    """A header and a body field give different values for a key column."""


def content_type_property(request: Request) -> dict[str, object]:
    """Return the content type under the name that brokers give it, for CloudEvents."""
    return {"content_type": request.headers.get("content-type")}
