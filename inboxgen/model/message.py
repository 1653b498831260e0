"""Message types and their fields."""

import hashlib
from collections.abc import Iterable
from dataclasses import dataclass

# Increment this when runtime/inbox/fingerprints.py or the generated results.py changes how it serializes a value.
_SERIALIZATION_VERSION = 1
# Never add a word: in an existing spec, it is the name of a field. A new root needs a spelling that `from` rejects
# today, such as a leading dot.
_ROOTS = ("body", "header", "key", "property", "whole_body")


@dataclass(frozen=True, slots=True)
class MessageField:
    """A message field.

    Attributes:
        kind: A name in `FIELD_TYPES`, `list` or `message`.
        arguments: The precision and scale of a decimal.
        unit: The unit of a datetime that is sent as Unix time.
        source: The path in `from`, if any.
        item: The type of a list's items.
        message: The type of a nested message.
    """

    name: str
    kind: str
    optional: bool = False
    arguments: tuple[int, ...] = ()
    unit: str = ""
    source: str = ""
    item: MessageField | None = None
    message: Message | None = None

    @property
    def element(self) -> MessageField:
        """The innermost item type of a list, or else the field itself."""
        return self.item.element if self.item else self

    @property
    def root(self) -> str:
        """The part of the delivery where `source` starts. Empty if it is relative to the message's content."""
        first = self.source.partition(".")[0]
        return first if first in _ROOTS else ""

    @property
    def signature(self) -> str:
        """What determines the field's value. Stored hashes include it, so the format must not change."""
        text = self.kind
        if self.item:
            text = f"[{self.item.signature}]"
        elif self.message:
            text = self.message.parser or self.message.version
        elif self.unit:
            text += f"({self.unit})"
        if self.optional:
            text += "?"
        return f"{text} from {self.source}" if self.source else text


@dataclass(frozen=True, slots=True)
class Message:
    """A message type. `name` is the name of its Python class.

    A user's own class has no known fields. `parser` builds it, and has the form `module:callable`.
    """

    name: str
    fields: tuple[MessageField, ...]
    parser: str = ""

    @property
    def model_path(self) -> str:
        """The path of the class, if the message is a published Pydantic model."""
        return self.parser.removesuffix(".model_validate_json")

    @property
    def reads_json(self) -> bool:
        """Whether the path asks for Pydantic's JSON mode."""
        return self.parser != self.model_path

    @property
    def version(self) -> str:
        """A hash of the fields' names and types, independent of their order."""
        return hash_fields(self.fields)


def with_nested(messages: Iterable[Message]) -> list[Message]:
    """Return the messages and all that they contain, each before the first message that contains it."""
    ordered: dict[str, Message] = {}
    for message in messages:
        for contained in (*nested_in(message.fields), message):
            ordered.setdefault(contained.name, contained)
    return list(ordered.values())


def nested_in(fields: Iterable[MessageField]) -> list[Message]:
    """Return the messages that the fields contain, at any depth."""
    return with_nested(field.element.message for field in fields if field.element.message)


def hash_fields(fields: Iterable[MessageField], settings: Iterable[str] = ()) -> str:
    """Hash the fields' names and types, and `settings`, to eight hex digits. A decimal's size is ignored."""
    declarations = sorted({f"{field.name}: {field.signature}" for field in fields})
    declarations += settings
    return hashlib.sha256(f"{_SERIALIZATION_VERSION} {', '.join(declarations)}".encode()).hexdigest()[:8]
