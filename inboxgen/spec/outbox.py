"""Validates `outbox`, and builds its settings and its table."""

import re
from collections.abc import Mapping

from inboxgen.model import Api, Message, Naming, OutboxBroker, OutboxSettings, OutboxTable, Table
from inboxgen.model.message import with_nested
from inboxgen.spec import shape
from inboxgen.spec.formats import size
from inboxgen.spec.messages import check_import_path
from inboxgen.spec.outbox_routes import routes
from inboxgen.spec.report import Report
from inboxgen.spec.tables import Names

# PostgreSQL, MySQL and SQLite limit a statement or a row to about twice this size.
_LARGEST_SIZE = "512MiB"
# The characters of a URI reference (RFC 3986).
_SOURCE = re.compile(r"[A-Za-z0-9._~:/?#\[\]@!$&'()*+,;=%-]{1,255}")


def outbox(spec: shape.Spec, report: Report, markers: Table, messages: Mapping[str, Message]) -> OutboxSettings | None:
    """Return the outbox's settings, or None if the spec has no outbox or no broker for it."""
    settings = spec.outbox
    if settings is None:
        return None
    table = _table(spec)
    _check_layout(report, markers)
    _check_values(report, settings)
    broker = _broker(spec, report, settings)
    published = routes(settings, report, messages, broker)
    if spec.transaction == "caller":
        _reject_unpublished(report, settings, messages)
    if broker is None:
        return None
    _check_celery(spec, report, settings, broker)
    return OutboxSettings(table, published, broker, size(settings.max_size), settings.source, settings.celery_app)


def _table(spec: shape.Spec) -> OutboxTable:
    """Name the table after the inbox, so that renaming the marker table does not affect it."""
    names = Names({}, Naming(spec.naming))
    name = names.column(names.compose(spec.inbox, "outbox"))
    primary, index = ("PK", "IX") if names.naming is Naming.EF_CORE else ("pk", "ix")
    return OutboxTable(name, names.compose(primary, name), names.compose(index, name, "failed"))


def _check_layout(report: Report, markers: Table) -> None:
    if markers.per_tenant:
        _report_conflict(report, "`schema: per-tenant`", "a relay reads one table, not one in each tenant's schema")
    if markers.distribution:
        _report_conflict(report, "`table.distribute`", "each Citus node numbers its own rows, so they have no order")


def _report_conflict(report: Report, option: str, why: str) -> None:
    report.key(("outbox",), "E326", f"`outbox` cannot be combined with {option}", why, f"remove `outbox` or {option}")


def _check_values(report: Report, settings: shape.Outbox) -> None:
    if size(settings.max_size) > size(_LARGEST_SIZE):
        report.value(
            ("outbox", "max_size"),
            "E210",
            f"`max_size: {settings.max_size}` exceeds the maximum of {_LARGEST_SIZE}",
            fix="use a size that both your broker and your database accept",
        )
    if settings.source and not _SOURCE.fullmatch(settings.source):
        report.value(
            ("outbox", "source"),
            "E209",
            f"`{settings.source}` in `source` is not a URI reference of at most 255 characters",
            "CloudEvents identifies a producer by a URI reference",
            "write a path or a URI, such as /orders, and percent-encode spaces and non-ASCII characters",
        )
    if settings.celery_app:
        check_import_path(report, ("outbox", "celery_app"), settings.celery_app)


def _broker(spec: shape.Spec, report: Report, settings: shape.Outbox) -> OutboxBroker | None:
    if settings.broker:
        return OutboxBroker(settings.broker)
    if report.is_invalid("outbox", "broker") or report.is_invalid("broker", "kind"):
        return None
    if spec.broker and spec.broker.kind in tuple(OutboxBroker):
        return OutboxBroker(spec.broker.kind)
    problem = f"the relay has no publisher for {spec.broker.kind}" if spec.broker else "the spec has none"
    report.key(
        ("outbox",),
        "E202",
        "required key `broker` is missing from `outbox`",
        f"it defaults to `broker.kind`, but {problem}",
        "add `broker:` with rabbitmq, kafka or celery, or with own to write the `send` function yourself",
    )
    return None


def _reject_unpublished(report: Report, settings: shape.Outbox, messages: Mapping[str, Message]) -> None:
    has_unknown_names = not settings.publishes.keys() <= messages.keys()
    if has_unknown_names or report.is_invalid("outbox", "publishes") or report.is_invalid("messages"):
        return
    used = {message.name for message in with_nested(messages[name] for name in settings.publishes)}
    for name, message in messages.items():
        if message.name not in used:
            report.key(
                ("messages", name),
                "E326",
                f"`{name}` is not published, so it cannot be combined with `transaction: caller`",
                "your application receives and decodes its own messages",
                f"remove `{name}`, or add it to `outbox.publishes`",
            )


def _check_celery(spec: shape.Spec, report: Report, settings: shape.Outbox, broker: OutboxBroker) -> None:
    if broker is not OutboxBroker.CELERY:
        if settings.celery_app:
            what = f"`celery_app` requires `outbox.broker: celery`, got {broker}"
            report.key(("outbox", "celery_app"), "E325", what, fix="remove `celery_app`, or set `broker: celery`")
        return
    if spec.api == Api.ASYNC:
        report.value(
            ("outbox", "broker"),
            "E326",
            "an outbox for Celery cannot be combined with `api: async`",
            "Celery has no async client",
            "use `broker: own` and enqueue the task in `send`, or use `api: sync`",
        )
    if settings.source:
        what = "`source` cannot be combined with an outbox for Celery"
        report.key(("outbox", "source"), "E326", what, "a task call is not a CloudEvent", "remove `source`")
