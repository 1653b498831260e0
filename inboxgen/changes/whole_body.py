"""Specs from before release 0.4, in which `from: whole_body` reads a field of that name."""

from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox, MessageField
from inboxgen.model.message import nested_in, with_nested


def reject_whole_body(inbox: Inbox) -> None:
    """Raise RepositoryError for the fields whose `from` starts with `whole_body`."""
    messages = with_nested(message for consumer in inbox.consumers for message in consumer.messages)
    nested = nested_in(field for message in messages for field in message.fields)
    errors = [
        rejection("R625", inbox, f"{message.name}.{field.name}", _fix(inbox, field, is_nested=message in nested))
        for message in messages
        for field in message.fields
        if field.root == "whole_body"
    ]
    if errors:
        raise RepositoryError(errors)


def _fix(inbox: Inbox, field: MessageField, *, is_nested: bool) -> str:
    if is_nested:
        return "to read the same value, write its full path from `body`, or declare a field `whole_body` without `from`"
    content = (inbox.producer and inbox.producer.content) or "body"
    return f"to read the same value, write `from: {content}.{field.source}`"
