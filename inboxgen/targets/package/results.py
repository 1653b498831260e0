"""The context of `package/results.py.j2`."""

from dataclasses import dataclass

from inboxgen.model import FIELD_TYPES, Inbox, Message, MessageField
from inboxgen.model.field_types import StoredForm
from inboxgen.model.message import with_nested
from inboxgen.targets.package.messages import Imported, field_classes, function_suffix


@dataclass(frozen=True)
class ResultsContext:
    """The expressions that convert handler results to and from JSON."""

    inbox: Inbox

    @property
    def result_types(self) -> list[Message]:
        """The message types that handlers return, and those nested in them."""
        names = {consumer.result.name for consumer in self.inbox.consumers if consumer.result}
        return with_nested(message for message in self.inbox.messages if message.name in names)

    @property
    def classes(self) -> dict[str, Imported]:
        """The Python class of each field type in use."""
        return field_classes(self.result_types)

    @property
    def function_suffixes(self) -> dict[str, str]:
        """The suffix of each type's `_encode_*` and `_decode_*` functions."""
        return {message.name: function_suffix(message) for message in self.result_types}

    def encoded(self, field: MessageField) -> str:
        """Return the expression for the field's JSON value, given the variable `result`."""
        value = f"result.{field.name}"
        form = _stored_form(field.element)
        return _convert(value, field, form.encode) if form else value

    def decoded(self, field: MessageField) -> str:
        """Return the expression for the field's Python value, given the variable `fields`."""
        value = f'fields["{field.name}"]'
        form = _stored_form(field.element)
        return _convert(value, field, form.decode) if form else value


def _stored_form(element: MessageField) -> StoredForm | None:
    if element.message:
        suffix = function_suffix(element.message)
        return StoredForm(f"_encode_{suffix}({{}})", f"_decode_{suffix}({{}})")
    return FIELD_TYPES[element.kind].stored


def _convert(value: str, field: MessageField, conversion: str) -> str:
    if field.item:
        variable = "row" if field.item.item else "item"
        converted = f"[{_convert(variable, field.item, conversion)} for {variable} in {value}]"
    else:
        converted = conversion.format(value)
    return f"None if {value} is None else {converted}" if field.optional else converted
