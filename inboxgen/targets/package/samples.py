"""Source code for a random `MessageKey`, used by the generated test and the live probe."""

from inboxgen.model import KEY_KINDS, Inbox, KeyColumn

_UUID_HEX_LENGTH = 32


def samples(inbox: Inbox) -> list[str]:
    """Return the keyword arguments of a `MessageKey` derived from the UUID in the variable `message`."""
    arguments = [f"{column.field}={_expression(column)}" for column in inbox.key]
    if inbox.fallback:
        arguments.append('coordinates=KafkaCoordinates(topic="race", partition=0, offset=0)')
    return arguments


def _expression(column: KeyColumn) -> str:
    expression = KEY_KINDS[column.type.kind].sample
    if 0 < column.type.length < _UUID_HEX_LENGTH:
        # Keep the last digits, because a version 7 UUID starts with a timestamp.
        return f"{expression}[-{column.type.length}:]"
    if column.fixed_length:
        return f"{expression}.zfill({column.type.length})"
    return expression
