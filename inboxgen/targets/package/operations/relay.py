"""The context of the template that wires the command `relay`."""

from dataclasses import dataclass

from inboxgen.brokers import Client, relay_client
from inboxgen.model import Inbox


@dataclass(frozen=True)
class RelayContext:
    """The context of `package/operations/relay.py.j2`."""

    inbox: Inbox

    @property
    def client(self) -> Client | None:
        """The library that sends the messages, unless the user's own function does."""
        return relay_client(self.inbox)

    @property
    def client_loggers(self) -> tuple[str, ...]:
        """The names of that library's loggers."""
        return tuple(self.client.logger.split()) if self.client else ()
