"""Source code that follows a path in a delivery, and that builds a message from the values."""

import dataclasses
import keyword
from collections.abc import Mapping
from dataclasses import dataclass, replace

from inboxgen.model import FIELD_TYPES, Inbox, Message, MessageField
from inboxgen.model.message import with_nested
from inboxgen.model.producer import leave_each, split_path
from inboxgen.targets.package.messages import function_suffix
from inboxgen.targets.rendering.render import python_literal


def path_value(inbox: Inbox, path: str) -> str:
    """Return the expression for the `Value` at an absolute path, given the variable `item`."""
    root, steps = split_path(path)
    if root in ("header", "property"):
        method = "header" if root == "header" else "broker_property"
        return f"item.{method}({python_literal('.'.join(steps))})"
    if root == "whole_body" and inbox.producer and inbox.producer.each:
        depth, steps = leave_each(path, inbox.producer.each)
        return _follow(f"item.enclosing({depth})", *steps)
    return _follow("item.record_key()" if root == "key" else "item.body()", *steps)


def field_value(inbox: Inbox, field: MessageField, content: str = "content") -> str:
    """Return the expression for a field's `Value`, given the variable `item` and the expression for the content."""
    if field.root:
        return path_value(inbox, field.source)
    case = inbox.producer.case if inbox.producer else ""
    return _follow(content, *(field.source or wire_name(field.name, case)).split("."))


def _follow(start: str, *steps: str) -> str:
    return f"{start}.at({', '.join(map(python_literal, steps))})" if steps else start


@dataclass(frozen=True)
class MessageReader:
    """The generated functions that decode one message type."""

    inbox: Inbox
    message: Message
    variants: Mapping[str, str] = dataclasses.field(default_factory=dict[str, str])
    """The converters that this spec uses in place of the usual ones."""

    @property
    def name(self) -> str:
        """The name of the message's class."""
        return self.message.name

    @property
    def sent_name(self) -> str:
        """The type that an outbox gives a message of this name."""
        return wire_name(self.name, case="")

    @property
    def suffix(self) -> str:
        """The suffix of the `read_*` and `_build_*` functions."""
        return function_suffix(self.message)

    @property
    def is_handled(self) -> bool:
        """Whether a consumer receives the message, which is otherwise only nested in others."""
        return any(self.message in consumer.messages for consumer in self.inbox.consumers)

    @property
    def needs_content(self) -> bool:
        """Whether the content must be an object. It can be anything if every field has an absolute path."""
        return not self.message.fields or not all(field.root for field in self.message.fields)

    @property
    def parameters(self) -> str:
        """The parameters of the `_build_*` function."""
        has_each = self.inbox.producer and self.inbox.producer.each
        return self._join("content: Value", "item: ListItem" if has_each else "item: Item")

    @property
    def arguments(self) -> dict[str, str]:
        """The expression for each field, given the variables `content` and `item`."""
        return {field.name: self._convert(field, field_value(self.inbox, field)) for field in self.message.fields}

    @property
    def converters(self) -> set[str]:
        """The converters that the fields use, without the prefix `as_`."""
        return {*self._converters(field) for field in self.message.fields}

    def call(self, content: str) -> str:
        """Return the call of the `_build_*` function."""
        return f"_build_{self.suffix}({self._join(content, 'item')})"

    def _join(self, content: str, item: str) -> str:
        parts = [content] if self.needs_content else []
        if any(field.root for message in with_nested([self.message]) for field in message.fields):
            parts.append(item)
        return ", ".join(parts)

    def _convert(self, field: MessageField, value: str) -> str:
        if field.optional:
            return f"optional({value}, {_as_function(self._convert_present(field, 'value'))})"
        return self._convert_present(field, value)

    def _convert_present(self, field: MessageField, value: str) -> str:
        if field.item:
            return f"as_list({value}, {_as_function(self._convert(field.item, 'value'))})"
        if field.message:
            return replace(self, message=field.message).call(value)
        name, *options = self._scalar_converter(field)
        return f"as_{self.variants.get(name, name)}({', '.join([value, *options])})"

    def _converters(self, field: MessageField) -> set[str]:
        names = {"optional"} if field.optional else set()
        if field.item:
            names |= {"list", *self._converters(field.item)}
        elif not field.message:
            names.add(self._scalar_converter(field)[0])
        return names

    def _scalar_converter(self, field: MessageField) -> tuple[str, ...]:
        """Return the converter's name, followed by its keyword arguments."""
        if field.unit:
            return "unix_time", f'unit="{field.unit}"'
        if field.arguments:
            precision, scale = field.arguments
            return "sized_decimal", f"precision={precision}", f"scale={scale}"
        field_type = FIELD_TYPES[field.kind]
        if field_type.bits and self.inbox.producer:
            return "sized_int", f"bits={field_type.bits}"
        return (field_type.converter,)


def _as_function(call: str) -> str:
    """Return a function that evaluates `call` for the argument `value`."""
    function, _, arguments = call.partition("(")
    return function if arguments == "value)" else f"lambda value: {call}"


def wire_name(name: str, case: str) -> str:
    """Return the name that a field has in a body. `case` is `camel`, `pascal` or empty."""
    # A field named after a Python keyword has a trailing underscore in the class, but not in the body.
    if keyword.iskeyword(name.removesuffix("_")):
        name = name.removesuffix("_")
    if not case:
        return name
    pascal = "".join(word[:1].upper() + word[1:] for word in name.split("_"))
    return pascal if case == "pascal" else pascal[0].lower() + pascal[1:]
