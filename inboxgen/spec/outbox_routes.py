"""Validates `outbox.publishes`: the messages, their destinations and their keys."""

import re
from collections.abc import Iterator, Mapping

from inboxgen.model import ENTITY_FIELDS, OUTBOX_TYPES, Message, OutboxBroker, OutboxRoute
from inboxgen.model.broker_names import NameRule
from inboxgen.model.message import with_nested
from inboxgen.spec import shape
from inboxgen.spec.hints.typos import closest
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.tables import identifier

_ANY_DESTINATION = NameRule("destination", max_bytes=OUTBOX_TYPES["aggregatetype"].length)
_MAX_TYPE_LENGTH = OUTBOX_TYPES["type"].length
_KAFKA_TOPIC = re.compile(r"[A-Za-z0-9._-]{1,249}")
_DESTINATION_FIXES = {
    OutboxBroker.RABBITMQ: "write QUEUE or EXCHANGE/ROUTING_KEY, such as `credits` or `orders/credited`",
    OutboxBroker.KAFKA: "write a topic's name, such as `orders.credits`",
    OutboxBroker.CELERY: "write a task's name, such as `shop.tasks.send_receipt`",
    OutboxBroker.OWN: "write a short name that your `send` function recognizes, such as `mail`",
}


def routes(
    settings: shape.Outbox, report: Report, messages: Mapping[str, Message], broker: OutboxBroker | None
) -> tuple[OutboxRoute, ...]:
    """Return the routes, sorted so that their order in the spec does not affect the output."""
    found = []
    for name, route in sorted(settings.publishes.items()):
        loc = ("outbox", "publishes", name)
        if broker and (problem := _destination_problem(route.to, broker)):
            what = f"the `to` of `{name}` is not a valid destination for `broker: {broker}`"
            report.value((*loc, "to"), "E397", what, problem, _DESTINATION_FIXES[broker])
        if message := messages.get(name):
            _check_message(report, loc, message)
            if route.key and not message.parser and not report.is_invalid("messages", name):
                _check_key(report, (*loc, "key"), message, route.key)
        elif not report.is_invalid("messages", name):
            fix = closest(name, messages) or "add it under `messages`"
            report.key(loc, "E396", f"`{name}` cannot be published, because it is not in `messages`", fix=fix)
        found.append(OutboxRoute(identifier(name), route.to, identifier(route.key) if route.key else None))
    return tuple(found)


def _destination_problem(to: str, broker: OutboxBroker) -> str:
    """Return why `to` is invalid, or an empty string if it is valid."""
    if broker is OutboxBroker.KAFKA and (to in (".", "..") or not _KAFKA_TOPIC.fullmatch(to)):
        return "a topic's name has at most 249 ASCII letters, digits, `.`, `_` and `-`, and is not `.` or `..`"
    if broker is OutboxBroker.RABBITMQ and to == "/":
        return "it names neither an exchange nor a queue"
    return _ANY_DESTINATION.problem(to)


def _check_message(report: Report, loc: Loc, message: Message) -> None:
    if len(message.name) > _MAX_TYPE_LENGTH:
        what = f"the name of a published message can have at most {_MAX_TYPE_LENGTH} characters"
        report.key(loc, "E396", what, "it is stored and sent as the message's type", "shorten the name")
    for problem, alternative in _unencodable_parts(message):
        report.key(
            loc,
            "E396",
            f"`{message.name}` cannot be published, because {problem}",
            "this describes how to read a message, but not how to write one",
            f"publish a message {alternative}",
        )


def _unencodable_parts(message: Message) -> Iterator[tuple[str, str]]:
    """Describe each part of `message` that has no single encoding, and what to use instead."""
    for part in with_nested([message]):
        for field in part.fields:
            name = f"`{part.name}.{field.name}`"
            if field.source:
                yield f"{name} has a `from` path", "without `from`"
            elif field.element.unit:
                yield f"{name} is a Unix time", "with datetime or bigint instead"
            elif field.element.kind == "reference":
                yield f"{name} is a reference", "with the payload's location as a string instead"


def _check_key(report: Report, loc: Loc, message: Message, key: str) -> None:
    names = [field.name for field in message.fields]
    usable = [field.name for field in message.fields if field.kind in ENTITY_FIELDS and not field.optional]
    fix = f"use {' or '.join(usable)}, or remove `key`" if usable else "remove `key`, or add a field for it"
    if identifier(key) not in names:
        report.value(loc, "E398", f"`{message.name}` has no field `{key}`", fix=closest(key, usable) or fix)
    elif identifier(key) not in usable:
        why = f"a key is a required field with one of the types {', '.join(ENTITY_FIELDS)}"
        report.value(loc, "E398", f"`{message.name}.{key}` cannot be a key", why, fix)
