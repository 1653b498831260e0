"""Validation of a consumer's `tombstones`."""

from inboxgen.model import Message, Producer
from inboxgen.model.message import with_nested
from inboxgen.model.producer import split_path
from inboxgen.spec import shape
from inboxgen.spec.report import Loc, Report

_BODY_ROOTS = ("body", "whole_body")


def check_tombstones(spec: shape.Spec, report: Report, messages: dict[str, Message], producer: Producer | None) -> None:
    """Report `tombstones` where there are none, and a tombstone that could not be decoded or told apart."""
    consumers = spec.consumers if isinstance(spec.consumers, dict) else {}
    for name, options in consumers.items():
        if options.tombstones is None:
            continue
        loc = ("consumers", name, "tombstones")
        if not (spec.broker and spec.broker.kind == "kafka" and spec.broker.client):
            if not report.is_invalid("broker"):
                why = "only a Kafka record can have a null value, and only a generated worker reads records"
                fix = "remove it, or set `broker: {kind: kafka, client: confluent-kafka}`"
                report.key(loc, "E377", "`tombstones` requires a Kafka client", why, fix)
        elif message := messages.get(options.tombstone_message or ""):
            _check_handles(report, loc, options)
            _check_fields(report, loc, message)
            _check_key(spec, report, loc, options, producer or Producer())
        elif producer and producer.each:
            _check_other_consumers(report, loc, consumers)


def _check_handles(report: Report, loc: Loc, options: shape.Consumer) -> None:
    if options.handles is None and not report.is_invalid(*loc[:-1], "handles"):
        why = "the handler tells a tombstone from other records by its class"
        report.key(loc, "E377", "a message for `tombstones` requires `handles`", why, "name the other records' message")


def _check_fields(report: Report, loc: Loc, message: Message) -> None:
    from_body = [field.name for field in message.fields if not field.root]
    from_body += [field.name for each in with_nested([message]) for field in each.fields if field.root in _BODY_ROOTS]
    if from_body or not message.fields:
        source = f"field `{from_body[0]}` of `{message.name}`" if from_body else f"`{message.name}`"
        fix = "declare fields with a `key`, `header` or `property` path, as in `{id: {type: int, from: key.id}}`"
        report.value(loc, "E377", f"{source} is read from the body", "a tombstone has no body", fix)


def _check_key(spec: shape.Spec, report: Report, loc: Loc, options: shape.Consumer, producer: Producer) -> None:
    paths = [path for _, path in producer.key]
    in_body = [path for path in paths if split_path(path)[0] in _BODY_ROOTS]
    sources = {"`producer.key`": spec.producer_settings.key, "the preset": spec.preset}
    to_remove = " and ".join(name for name, source in sources.items() if source)
    fix = (
        "set `tombstones: ignore` if another record carries the deletion, as with Debezium. Otherwise, read the key "
        f"from a header, or remove {to_remove} and set `key: kafka`, which handles a resent event again"
    )
    if in_body and not spec.fallback:
        why = f"the key is read from `{in_body[0]}`, and a tombstone has no body"
        report.value(loc, "E377", "a tombstone would have no message key", why, fix)
    elif paths and all(split_path(path)[0] == "key" for path in paths) and options.effect != "natural":
        why = "`producer.key` reads only the record key, which it shares with the record that it deletes"
        report.value(loc, "E377", "a tombstone would be skipped as a duplicate", why, fix)


def _check_other_consumers(report: Report, loc: Loc, consumers: dict[str, shape.Consumer]) -> None:
    if others := [name for name, options in consumers.items() if options.tombstones is None]:
        what = f"with `producer.each`, `{others[0]}` must also set `tombstones`"
        why = "a record is split into items in the same way for every consumer"
        report.key(loc, "E377", what, why, "set `tombstones: ignore` on every consumer")
