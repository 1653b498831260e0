"""Rejects consumer options that need to know the fields of a user's own message class."""

from collections.abc import Iterable

from inboxgen.model import Consumer, Message
from inboxgen.model.message import nested_in, with_nested
from inboxgen.spec.report import Report


def check_own_classes(consumers: Iterable[Consumer], report: Report) -> None:
    """Report each option that would have to read or store such a class."""
    for consumer in consumers:
        for option, messages in _messages_by_option(consumer).items():
            loc = ("consumers", consumer.name, option)
            own = next((message for message in messages if message.parser), None)
            if own and report.has(*loc):
                report.key(
                    loc,
                    "E382",
                    f"`{option}` cannot use `{own.name}`, which is your own class",
                    "stored values depend on the names and types of its fields, and inboxgen never imports your code",
                    f"declare the fields that `{option}` needs in a message; "
                    f"another field can hold your class: `event: {{type: {own.name}, from: body}}`",
                )


def _messages_by_option(consumer: Consumer) -> dict[str, list[Message]]:
    handled = list(consumer.messages)
    hashed = [field for message in handled for field in message.fields if field.name in consumer.fingerprint]
    return {
        "fingerprint": handled + nested_in(hashed),
        "ignore_older": handled,
        "result": with_nested([consumer.result] if consumer.result else []),
    }
