"""A message exactly as its broker delivered it, before any conversion."""

from collections.abc import Mapping
from datetime import datetime
from types import MappingProxyType
from typing import NamedTuple


class Origin(NamedTuple):
    """Where the broker stored a message. What a broker does not have is None."""

    source: str = ""  # the topic, subject, stream, queue or routing key
    partition: int | None = None
    position: int | str | None = None  # the offset, sequence number or entry id
    timestamp: datetime | None = None  # when it was stored; timezone-aware


class Envelope(NamedTuple):
    """The content and metadata of a message."""

    body: bytes | None  # None is a null body, such as a Kafka tombstone
    headers: tuple[tuple[str, object], ...] = ()  # in order; a name can repeat
    properties: Mapping[str, object] = MappingProxyType({})  # defined by the broker
    key: bytes | None = None  # the record key
    origin: Origin = Origin()
    delivery_count: int = 1  # as the broker reports it, including this delivery
    group: str | None = None  # messages of one group are processed in order


class Headers(dict[str, object]):
    """Headers and properties by name, with the envelope that they were read from.

    This takes the envelope through every function that accepts a body and headers.
    """

    def __init__(self, values: Mapping[str, object], envelope: Envelope) -> None:
        super().__init__(values)
        self.envelope = envelope
