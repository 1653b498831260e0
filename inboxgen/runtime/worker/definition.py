"""What the worker of one inbox knows about its spec, on any broker."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from logging import Logger
from typing import Any, NamedTuple

from ..deliveries.settings import DeliverySettings
from ..support.outages import Outage
from .destinations import Destinations


class ConsumerNames(NamedTuple):
    """The names of a consumer that survive a rename."""

    at_broker: str  # of its group, durable consumer or consumer tag
    stored: str  # in its markers


@dataclass(frozen=True, kw_only=True)
class Worker:
    """The settings that all receivers share. It lasts as long as the process."""

    inbox: str
    log: Logger
    deliveries: DeliverySettings
    names: Mapping[str, ConsumerNames]  # by the consumer's name in the spec
    source_term: str = "queue"  # the broker's term for a source of messages
    # From the user-owned connection.py. It takes the broker's URL.
    connection_settings: Callable[[str], Mapping[str, Any]] = lambda url: {}

    @cached_property
    def outage(self) -> Outage:
        """The log of the broker's outages."""
        return Outage(self.log, "broker outage")

    @cached_property
    def destinations(self) -> Destinations:
        """The places in which the receivers have stored messages."""
        return Destinations(self.log)
