"""Validation of `from` in `extra_columns`."""

from inboxgen.model import Inbox, MessageField
from inboxgen.model.message import with_nested
from inboxgen.model.producer import split_path
from inboxgen.spec import shape
from inboxgen.spec.messages import check_source
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.tables import identifier

_TYPE_NAMES = {"type", "event_type", "message_type"}


def extra_paths(spec: shape.Spec) -> tuple[tuple[str, str], ...]:
    """Return the (field, path) pairs of the extra columns that have a `from`."""
    return tuple(sorted((identifier(name), path) for name, path in _declared_paths(spec).items()))


def check_extra_paths(spec: shape.Spec, report: Report, inbox: Inbox) -> None:
    """Report each `from` that is invalid, or that nothing would read, and each that is missing."""
    _check_type_columns(spec, report, inbox)
    for name, path in _declared_paths(spec).items():
        loc: Loc = ("extra_columns", name, "from")
        pass_it = f"remove `from`, and pass the value as `MessageKey(..., {identifier(name)}=...)`"
        why = "only a generated worker or webhook reads deliveries"
        has_runtime_none = inbox.standalone and report.has("runtime")
        if has_runtime_none or inbox.caller_transaction:
            setting = "runtime: none" if has_runtime_none else "transaction: caller"
            report.key(loc, "E326", f"`from` cannot be combined with `{setting}`", why, pass_it)
        elif not (spec.broker and spec.broker.client):
            if not report.is_invalid("broker"):
                report.key(loc, "E325", "`from` requires `broker.client`", why, f"add a client, or {pass_it}")
        else:
            reported = len(report.diagnostics)
            check_source(spec, report, loc, MessageField(name, "string", source=path))
            if len(report.diagnostics) == reported:
                _check_kept_with_item(report, loc, path, inbox)


def _check_type_columns(spec: shape.Spec, report: Report, inbox: Inbox) -> None:
    """Report a column that is named for the message's type, but would look for it in the content."""
    producer = inbox.producer
    if producer is None or not producer.type or inbox.transport is None:
        return
    path = producer.type
    if producer.preset == "masstransit" and not spec.producer_settings.type:
        path += ".0"  # It sends a list of types, which a column cannot hold.
    for name in sorted(_TYPE_NAMES.intersection(spec.extra_columns).difference(_declared_paths(spec))):
        # Compare without the spelling that `producer.case` changes.
        if f"{producer.content}.{name}".replace("_", "").lower() != producer.type.replace("_", "").lower():
            report.key(
                ("extra_columns", name),
                "E325",
                f"the extra column `{name}` requires `from`",
                f"the message's type is in `{producer.type}`, but the column would read a field of the content",
                f"add `from: {path}`, or `from: {name}` if you mean that field; "
                f"the column then has the form `{name}: {{type: string(N), from: PATH}}`",
            )


def _declared_paths(spec: shape.Spec) -> dict[str, str]:
    return {name: form.from_ for name, form in spec.extra_columns.items() if not isinstance(form, str) and form.from_}


def _check_kept_with_item(report: Report, loc: Loc, path: str, inbox: Inbox) -> None:
    """Report a value around the list of `each` that an item's own body would not have.

    Adding it to that body would change the identities of the items' dead letters.
    """
    producer = inbox.producer
    if producer is None or not producer.each or inbox.own_decoder or split_path(path)[0] != "whole_body":
        return
    messages = with_nested(message for consumer in inbox.consumers for message in consumer.messages)
    others = [producer.type, producer.content, *dict(producer.key).values()]
    others += [field.source for message in messages for field in message.fields]
    if not any(f"{path}.".startswith(f"{other}.") for other in others):
        report.value(
            loc,
            "E373",
            f"only an extra column reads `{path}`, which is outside the items of `each: {producer.each}`",
            "an item keeps only the outer values that its key, type or fields read",
            f"also read it in a message field, such as `{loc[1]}: {{type: json, optional: true, from: {path}}}`",
        )
