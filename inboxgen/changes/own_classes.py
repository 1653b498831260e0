"""What a switch between declared fields and the user's own class means for the messages that are in flight."""

from collections.abc import Iterator

from inboxgen.changes.stored_rows import message_pairs
from inboxgen.model import Inbox, Message


def own_class_notes(old: Inbox, new: Inbox) -> Iterator[str]:
    """Yield a note for each consumed or published message that switches, or that contains one which does."""
    switches = (switch for before, after in _same_bodies(old, new) for switch in _switches(before, after))
    yield from dict.fromkeys(_note(before, after) for before, after in switches)


def _same_bodies(old: Inbox, new: Inbox) -> Iterator[tuple[Message, Message]]:
    """Pair the old and the new definition of each kind of body."""
    previous = {consumer.stored_name: consumer for consumer in old.consumers}
    for consumer in new.consumers:
        if consumer.stored_name in previous:
            pairs = message_pairs(previous[consumer.stored_name], consumer)
            yield from ((before, after) for before, after in pairs if before)
    published = _published(old)
    yield from ((published[name], after) for name, after in _published(new).items() if name in published)


def _published(inbox: Inbox) -> dict[str, Message]:
    names = {route.message for route in inbox.outbox.routes} if inbox.outbox else set()
    return {message.name: message for message in inbox.messages if message.name in names}


def _switches(before: Message, after: Message) -> Iterator[tuple[Message, Message]]:
    if bool(before.parser) != bool(after.parser):
        yield before, after
    nested = {field.name: field.element.message for field in before.fields}
    for field in after.fields:
        if (old := nested.get(field.name)) and field.element.message:
            yield from _switches(old, field.element.message)


def _note(before: Message, after: Message) -> str:
    note = (
        f"{after.name} switches between declared fields and your own class: waiting messages keep their bodies, "
        "so receivers must read both forms. Compare the names of the fields, and any aliases"
    )
    if names := ", ".join((*_bytes_fields(before), *_bytes_fields(after))):
        note += (
            f". Declared `bytes` ({names}) are base64, which a Pydantic model silently reads as text "
            'unless its `ser_json_bytes` and `val_json_bytes` are "base64"'
        )
    return note


def _bytes_fields(message: Message) -> Iterator[str]:
    """Yield the dotted names of the declared fields that hold bytes, at any depth."""
    for field in message.fields:
        if field.element.kind == "bytes":
            yield field.name
        elif field.element.message:
            yield from (f"{field.name}.{name}" for name in _bytes_fields(field.element.message))
