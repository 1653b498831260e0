"""The context of `package/outbox.py.j2`."""

from collections.abc import Iterator
from dataclasses import dataclass

from inboxgen.model import FIELD_TYPES, Inbox, Message, MessageField, OutboxBroker, OutboxSettings
from inboxgen.model.message import with_nested
from inboxgen.model.producer import split_path
from inboxgen.runtime.outbox.definition import DEFAULT_MAX_SIZE
from inboxgen.targets.package.messages import function_suffix
from inboxgen.targets.package.readers import wire_name
from inboxgen.targets.rendering.render import python_literal


@dataclass(frozen=True)
class OutboxContext:
    """The published messages, and the expressions that encode them."""

    inbox: Inbox
    outbox: OutboxSettings

    @property
    def published(self) -> dict[str, Message]:
        """The published messages by name."""
        names = {route.message for route in self.outbox.routes}
        return {message.name: message for message in self.inbox.messages if message.name in names}

    @property
    def encoded(self) -> list[Message]:
        """The published messages and those that they contain, in an order that needs no forward references."""
        return with_nested(self.published.values())

    @property
    def has_default_size(self) -> bool:
        """Whether the wiring can omit `max_size`."""
        return self.outbox.max_size == DEFAULT_MAX_SIZE

    def sent_name(self, name: str) -> str:
        """Return the name that receivers see. `producer.case` describes only incoming messages."""
        return wire_name(name, case="")

    def message_encoder(self, message: Message) -> str:
        """Return the name of a message's encoder."""
        return f"_encode_{function_suffix(message)}"

    def model_options(self, model: Message) -> str:
        """Return the further arguments of a model's encoder, each after a comma."""
        # A task's arguments never pass through the decoder.
        options = ", parse_float=float" if self.outbox.broker is OutboxBroker.CELERY else ""
        paths = sorted({path for owner, path in self._routing_paths() if owner == model})
        return f"{options}, routed_by={python_literal(tuple(paths))}" if paths else options

    def _routing_paths(self) -> Iterator[tuple[Message, str]]:
        """Follow the paths of the key and the type into each published body, as far as its fields are declared."""
        producer = self.inbox.producer
        if producer is None or producer.preset or producer.each:  # These describe another sender's messages.
            return
        paths = map(split_path, [*dict(producer.key).values(), producer.type])
        for steps in (steps for root, steps in paths if root in ("body", "whole_body")):
            for message in self.published.values():
                yield from self._follow(message, steps)

    def _follow(self, message: Message, steps: tuple[str, ...]) -> Iterator[tuple[Message, str]]:
        if steps and message.parser:
            yield message, ".".join(steps)
        for field in message.fields:
            if field.message and steps[:1] == (self.sent_name(field.name),):
                yield from self._follow(field.message, steps[1:])

    def field_encoder(self, field: MessageField) -> str:
        """Return the expression for a field's encoder."""
        if field.item:
            encoder = f"encoders.list_of({self.field_encoder(field.item)})"
        elif field.message:
            encoder = self.message_encoder(field.message)
        elif field.arguments:
            precision, scale = field.arguments
            encoder = f"encoders.sized_decimal({precision}, {scale})"
        else:
            encoder = f"encoders.{FIELD_TYPES[field.kind].encoder}"
        return f"encoders.optional({encoder})" if field.optional else encoder
