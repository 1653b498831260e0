"""Builds message types and consumers, and validates their names and options."""

from inboxgen.model import Batch, Consumer, Effect, IgnoreOlder, Message, Naming, OnUnknown
from inboxgen.names import snake_case
from inboxgen.spec import shape
from inboxgen.spec.batch import check_batch, check_functions
from inboxgen.spec.formats import duration
from inboxgen.spec.hints.typos import closest
from inboxgen.spec.ignore_older import check_fields, check_stripe_version, entity_fields
from inboxgen.spec.keys import CONSUMER_TYPE
from inboxgen.spec.messages import check_name_collision
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.reserved import DEVICES
from inboxgen.spec.routing import check_routing, routes
from inboxgen.spec.tables import identifier
from inboxgen.spec.target import check_duplicates


def consumers(spec: shape.Spec, report: Report, message_types: dict[str, Message]) -> tuple[Consumer, ...]:
    """Validate the consumers and return them sorted by name."""
    check_duplicates(report, "consumers")
    if isinstance(spec.consumers, list):
        declared = {name: shape.Consumer() for name in spec.consumers}
    else:
        declared = spec.consumers
    built = []
    locations = {value: loc for loc, value in reversed(report.items("consumers"))}
    identifiers: dict[str, str] = {}
    stored: dict[str, str] = {}
    classes = {message.name for message in message_types.values()}
    for name, options in declared.items():
        loc = locations.get(name, ("consumers", name))
        python_name = identifier(snake_case(name))
        check_name_collision(report, loc, name, python_name, identifiers)
        if python_name in DEVICES:
            report.key(
                loc,
                "E302",
                f"consumer name `{name}` is reserved",
                f"Windows does not allow a file named {python_name}.py",
                f"rename the consumer; add `stored_as: {name}` to keep this name in the database",
            )
        if {python_name, f"consume_{python_name}"} & classes:
            report.key(
                loc,
                "E301",
                f"consumer `{name}` collides with a message named `{python_name}` or `consume_{python_name}`",
                "message classes share a namespace with the consumer's module and function",
                "rename the message",
            )
        stored_name = options.stored_as or name
        _check_stored_name(report, loc, options, stored_name)
        other = stored.setdefault(stored_name, name)
        if other != name:
            report.value(
                (*loc, "stored_as") if options.stored_as else loc,
                "E304",
                f"consumers `{name}` and `{other}` are both stored as `{stored_name}`",
                "a message processed by one consumer would be skipped as a duplicate by the other",
                "set a different `stored_as` for one of them",
            )
        _check_references(spec, report, loc, options, message_types)
        check_batch(report, loc, options)
        _check_combinations(spec, report, loc, options)
        check_routing(spec, report, loc, options, message_types)
        listed = tuple(message_types[message] for message in options.listed_names if message in message_types)
        built.append(
            Consumer(
                name,
                python_name,
                stored_name,
                listed[0] if len(listed) == 1 else None,
                options.fast_path,
                effect=Effect(options.effect or Effect.TRANSACTION),
                lease=duration(options.lease) if options.lease else None,
                # Retrying may repeat the effect and failing may lose it, so the default is manual review.
                on_unknown=OnUnknown(options.on_unknown or OnUnknown.PARK) if options.effect == "external" else None,
                idempotency_window=duration(options.idempotency_window) if options.idempotency_window else None,
                ignore_older=_ignore_older(options),
                fingerprint=_fingerprint(options, message_types),
                result=message_types.get(options.result) if options.result else None,
                batch=Batch(options.batch) if options.batch else None,
                broker_name=options.broker_name or "",
                routes=routes(options, message_types),
                ignore=tuple(sorted(options.ignore or ())),
                tombstone_message=message_types.get(options.tombstone_message or ""),
                ignores_tombstones=options.tombstones == "ignore",
                listed_messages=listed if len(listed) > 1 else (),
            )
        )
    check_functions(report, built, locations)
    if built and all(consumer.effect is Effect.NATURAL for consumer in built):
        report.key(
            ("consumers",),
            "E335",
            "every consumer has `effect: natural`, so no inbox is needed",
            "these consumers store no markers, so the inbox table would stay empty",
            "call the handlers inside `with sessions.begin() as session:`, or add a consumer with another effect",
        )
    return tuple(sorted(built, key=lambda consumer: consumer.name))


def _ignore_older(options: shape.Consumer) -> IgnoreOlder | None:
    older = options.ignore_older
    if older is None:
        return None
    names = [older.entity] if isinstance(older.entity, str) else older.entity
    entities = tuple(identifier(name) for name in names)
    return IgnoreOlder(entities[0] if len(entities) == 1 else entities, identifier(older.version), older.generation)


def _fingerprint(options: shape.Consumer, message_types: dict[str, Message]) -> tuple[str, ...]:
    """Return the fingerprint fields, sorted so that reordering the spec does not change stored fingerprints."""
    if options.fingerprint == "all":
        handled = [message_types[name] for name in options.message_names if name in message_types]
        return tuple(sorted({field.name for message in handled for field in message.fields}))
    return tuple(sorted(identifier(field) for field in options.fingerprint or ()))


def _check_stored_name(report: Report, loc: Loc, options: shape.Consumer, stored: str) -> None:
    units = len(stored.encode("utf-16-le")) // 2
    if units > CONSUMER_TYPE.length:
        report.value(
            (*loc, "stored_as"),
            "E305",
            f"`stored_as` has {units} characters, but the consumer column allows {CONSUMER_TYPE.length}",
            "the length is measured in UTF-16 code units, as on SQL Server",
            "use a shorter name",
        )
    elif options.stored_as is not None and stored != stored.strip():
        report.value(
            (*loc, "stored_as"),
            "E305",
            f"`stored_as` value `{stored}` starts or ends with whitespace",
            "SQL Server ignores trailing spaces when it compares keys",
            "remove the whitespace",
        )


def _check_references(
    spec: shape.Spec, report: Report, loc: Loc, options: shape.Consumer, message_types: dict[str, Message]
) -> None:
    references: dict[Loc, str | None] = {("handles", type_): name for type_, name in options.routes.items()}
    if isinstance(options.handles, str):
        references[("handles",)] = options.handles
    elif isinstance(options.handles, dict) and not options.routes:
        references[("handles", "*")] = options.handles.get("*")
    elif isinstance(options.handles, list):
        check_duplicates(report, *(str(step) for step in loc), "handles")
        for name in options.listed_names:
            item = report.item((*loc, "handles"), name)
            references[item[len(loc) :]] = name
    references[("result",)] = options.result
    references[("tombstones",)] = options.tombstone_message
    for steps, message in references.items():
        if message is not None and message not in message_types and not report.has("messages", message):
            names = report.children("messages")
            if steps == ("tombstones",):
                names = ("ignore", *names)
            declared = f", or use one of {', '.join(names)}" if names else ""
            report.value(
                (*loc, *steps),
                "E322",
                f"`{steps[0]}` refers to the unknown message `{message}`",
                fix=closest(message, names) or f"add it under `messages`{declared}",
            )
    fields = []
    if isinstance(options.fingerprint, list):
        check_duplicates(report, *(str(step) for step in loc), "fingerprint")
        fields = [((*loc, "fingerprint", index), name) for index, name in enumerate(options.fingerprint)]
    elif options.fingerprint and not _has_fields(options, report, loc, message_types):
        report.value(
            (*loc, "fingerprint"),
            "E323",
            "`fingerprint: all` requires a message with at least one field",
            fix="set `handles` to a message that has fields",
        )
    if options.ignore_older:
        older = options.ignore_older
        check_duplicates(report, *(str(step) for step in loc), "ignore_older", "entity")
        fields += entity_fields((*loc, "ignore_older"), older)
        fields.append(((*loc, "ignore_older", "version"), older.version))
    for field_loc, name in fields:
        for message in options.message_names or (None,):
            _check_field(spec, report, field_loc, name, message)
    handled = [message_types[name] for name in options.message_names if name in message_types]
    if options.ignore_older and handled:
        # `check_routing` ensures that the other messages have the same field types.
        check_fields(report, (*loc, "ignore_older"), options.ignore_older, handled[0])
        check_stripe_version(spec, report, (*loc, "ignore_older"), options.ignore_older, handled)


def _check_combinations(spec: shape.Spec, report: Report, loc: Loc, options: shape.Consumer) -> None:
    """Report consumer options that require or exclude other options."""
    external = options.effect == "external"
    for key in ("lease", "on_unknown", "idempotency_window"):
        if getattr(options, key) is not None and not external and not report.is_invalid(*loc, "effect"):
            report.key(
                (*loc, key),
                "E325",
                f"`{key}` requires `effect: external`",
                fix=f"remove `{key}`, or set `effect: external`",
            )
    if external and options.ignore_older:
        report.key(
            (*loc, "ignore_older"),
            "E326",
            "`ignore_older` cannot be combined with `effect: external`",
            "the version check must share a transaction with the effect, and an external effect has none",
            "remove one of the two options",
        )
    if options.result and options.ignore_older:
        report.key(
            (*loc, "result"),
            "E326",
            "`result` cannot be combined with `ignore_older`",
            "the handler does not run for an outdated message, so there is no result to store",
            "remove one of the two options",
        )
    if external and spec.naming == Naming.EF_CORE:
        report.value(
            (*loc, "effect"),
            "E326",
            "`effect: external` cannot be combined with `naming: ef-core`",
            "the EF Core inbox table has no columns for claim state",
            "move this consumer to a separate spec with its own table",
        )
    for key in ("fast_path", "fingerprint", "ignore_older", "result"):
        if options.effect == "natural" and getattr(options, key):
            report.key(
                (*loc, key),
                "E326",
                f"`{key}` cannot be combined with `effect: natural`",
                "the option depends on markers, and a naturally idempotent consumer stores none",
                "remove one of the two options",
            )


def _has_fields(options: shape.Consumer, report: Report, loc: Loc, message_types: dict[str, Message]) -> bool:
    """Return whether the handled message has fields. An invalid `handles` counts, to avoid a second error."""
    if options.handles is None:
        return report.is_invalid(*loc, "handles")
    messages = map(message_types.get, options.message_names)
    return any(message is None or message.fields or message.parser for message in messages)


def _check_field(spec: shape.Spec, report: Report, loc: Loc, name: str, handles: str | None) -> None:
    if handles is None:
        if not report.is_invalid(*loc[:2], "handles"):
            report.value(
                loc,
                "E323",
                f"`{loc[2]}` refers to field `{name}`, but the consumer has no message type",
                fix="set `handles` to the message that has this field",
            )
        return
    fields = report.children("messages", handles)
    if isinstance(spec.messages.get(handles), dict) and name not in fields:
        report.value(
            loc,
            "E323",
            f"`{loc[2]}` refers to field `{name}`, which message `{handles}` does not have",
            fix=closest(name, fields) or f"use one of {', '.join(fields)}",
        )
