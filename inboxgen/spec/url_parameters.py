"""Checks that the tenants in a webhook's URL cannot affect each other's events."""

import keyword

from inboxgen.model import Consumer, Inbox, Message
from inboxgen.spec.report import Loc, Report

# These look like a broker's properties, and the first would decide how the body is parsed.
_BROKER_PROPERTIES = ("content_type", "message_id", "task_id")
_OWN_TABLES = "if each tenant has its own tables, set `table: {schema: per-tenant}`"


def check_parameter_name(report: Report, loc: Loc, name: str) -> None:
    """Report a name that cannot be a parameter of a route and of `secrets_of`."""
    if name in _BROKER_PROPERTIES or keyword.iskeyword(name) or not (name.isascii() and name.isidentifier()):
        report.value(
            loc,
            "E371",
            f"`kind: webhook` has no property `{name}`",
            "its properties are the parameters of the route's URL, which have Python names such as `tenant`",
            f"rename the parameter; if it is a header, use `header.{name}`",
        )


def check_url_parameters(report: Report, inbox: Inbox) -> None:
    """Report each place where tenants would share an id, or where a sender would choose the tenant."""
    if report.diagnostics:  # An invalid key or path is missing from the inbox.
        return
    for name in inbox.url_parameters:
        for message in inbox.messages:
            _check_namesake(report, message, name)
        if not inbox.table.per_tenant:
            _check_key(report, inbox, name)
            for consumer in inbox.consumers:
                _check_entity(report, consumer, name)


def _check_key(report: Report, inbox: Inbox, name: str) -> None:
    if inbox.producer and f"property.{name}" in dict(inbox.producer.key).values():
        return
    fix = f"add `{name}: string(50)` to `key` and `{name}: property.{name}` to `producer.key`, next to the event's id"
    if_header = f"if it is a header, use `header.{name}`"
    report.key(
        ("key",) if report.has("key") else ("broker",),
        "E378",
        f"the spec reads `property.{name}` from the URL, but the key does not",
        "one tenant's id would suppress another tenant's event as a duplicate",
        _OWN_TABLES if inbox.transport and inbox.transport.cloudevents else f"{fix}; {_OWN_TABLES}; {if_header}",
    )


def _check_entity(report: Report, consumer: Consumer, name: str) -> None:
    older = consumer.ignore_older
    if older and not all(
        any(field.name in older.entities and field.source == f"property.{name}" for field in message.fields)
        for message in consumer.messages
    ):
        report.key(
            ("consumers", consumer.name, "ignore_older", "entity"),
            "E378",
            f"the spec reads `property.{name}` from the URL, but `ignore_older.entity` does not",
            "one tenant's version would suppress another tenant's event as outdated",
            f"give the message the field `{name}: {{type: string, from: property.{name}}}`, and list it in `entity`",
        )


def _check_namesake(report: Report, message: Message, name: str) -> None:
    if any(field.name == name and not field.source for field in message.fields):
        report.key(
            ("messages", message.name, name),
            "E378",
            f"field `{name}` of `{message.name}` is read from the body, not from the URL",
            "a sender could name another tenant there",
            f"write `{name}: {{type: string, from: property.{name}}}`, or `from: {name}` if you mean the body's field",
        )
