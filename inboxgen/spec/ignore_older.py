"""Validation of the entity and version fields of `ignore_older`."""

from collections.abc import Iterable

from inboxgen.model import ENTITY_FIELDS, VERSION_FIELDS, Message
from inboxgen.model.presets import PRODUCER_PRESETS, stripe_event_path
from inboxgen.spec import shape
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.tables import identifier


def check_fields(report: Report, loc: Loc, older: shape.IgnoreOlder, message: Message) -> None:
    """Report entity and version fields that are optional or have an unsupported type."""
    for field_loc, name in entity_fields(loc, older):
        why = "the entity id is stored as a string, so it must have a single string representation"
        _check_field(report, field_loc, name, ENTITY_FIELDS, why, message)
    why = "versions are compared as integers or as points in time"
    _check_field(report, (*loc, "version"), older.version, VERSION_FIELDS, why, message)


def check_stripe_version(
    spec: shape.Spec, report: Report, loc: Loc, older: shape.IgnoreOlder, messages: Iterable[Message]
) -> None:
    """Report a version that is the `created` of Stripe's event or of its object."""
    if spec.preset_name != "stripe":
        return
    preset = PRODUCER_PRESETS["stripe"]
    content = spec.producer_settings.content or preset.content
    event = stripe_event_path(content, spec.producer_settings.type or preset.type)
    paths = {
        field.source if field.root else f"{content}.{field.source or field.name}"
        for message in messages
        for field in message.fields
        if field.name == identifier(older.version)
    }
    if paths & {f"{event}.created", f"{event}.data.object.created"}:
        report.value(
            (*loc, "version"),
            "E383",
            "`ignore_older.version` cannot be Stripe's `created`",
            "it counts whole seconds, so two changes often share it, and the older state can then replace the newer",
            "remove `ignore_older`, and have the handler fetch the current object from Stripe's API",
        )


def entity_fields(loc: Loc, older: shape.IgnoreOlder) -> list[tuple[Loc, str]]:
    """Return the location and name of each entity field. `loc` is the location of `ignore_older`."""
    if isinstance(older.entity, str):
        return [((*loc, "entity"), older.entity)]
    return [((*loc, "entity", index), name) for index, name in enumerate(older.entity)]


def _check_field(report: Report, loc: Loc, name: str, kinds: Iterable[str], why: str, message: Message) -> None:
    role = loc[-2] if isinstance(loc[-1], int) else loc[-1]
    field = next((field for field in message.fields if field.name == identifier(name)), None)
    if field and field.kind not in kinds:
        report.value(
            loc,
            "E334",
            f"`ignore_older.{role}` cannot use field `{name}` of type {field.kind}",
            why,
            f"use a field with one of these types: {', '.join(kinds)}",
        )
    elif field and field.optional:
        report.value(
            loc,
            "E334",
            f"`ignore_older.{role}` cannot use the optional field `{name}`",
            "a message without this field cannot be ordered",
            f"make the field required: `{name}: {field.kind}`",
        )
