"""The context of `operations/decode.py.j2`."""

from dataclasses import dataclass

from inboxgen.model.producer import PROPERTIES
from inboxgen.targets.package.deliveries import DispatchContext


@dataclass(frozen=True)
class DecodeContext(DispatchContext):
    """The metadata that a sample message can have."""

    @property
    def broker(self) -> str:
        """The kind of broker."""
        return self.inbox.transport.broker if self.inbox.transport else "none"

    @property
    def properties(self) -> tuple[str, ...]:
        """The names that `--property` accepts."""
        return PROPERTIES.get(self.broker, self.inbox.url_parameters)

    @property
    def key_properties(self) -> tuple[str, ...]:
        """The properties that the key reads from among the headers, where the transport puts them."""
        if self.is_webhook:  # Only a path reads a parameter of the URL.
            return ()
        names = {column.field for column in self.inbox.key} if self.decoding.key_hint else set()
        if self.decoding.has_fallback:
            names |= {"topic", "partition", "offset"}
        return tuple(name for name in self.properties if name in names)
