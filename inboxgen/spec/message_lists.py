"""Validation of `handles` as a list, for applications that build each message themselves."""

import math

import yaml

from inboxgen.names import snake_case
from inboxgen.spec import shape
from inboxgen.spec.report import Loc, Report
from inboxgen.spec.routing import type_path_fix

_CONSUMER_OPTIONS = ("ignore", "fingerprint", "ignore_older")


def check_message_lists(spec: shape.Spec, report: Report) -> None:
    """Report each list of several messages that the generated code would have to decode or read.

    Call this after the rules for the conflicting options, because one error replaces theirs.
    """
    consumers = spec.consumers if isinstance(spec.consumers, dict) else {}
    for name, options in consumers.items():
        if len(options.listed_names) < 2:
            continue
        loc = ("consumers", name)
        if spec.broker and spec.broker.client:
            report.discard((*loc, "ignore"))
            why = "the generated code decodes each delivery, so it must know which type is which message"
            _reject(report, loc, "`broker.client`", why, _mapping_fix(spec, options))
        elif not report.is_invalid("broker"):
            _check_without_client(spec, report, name, options)


def _check_without_client(spec: shape.Spec, report: Report, name: str, options: shape.Consumer) -> None:
    loc = ("consumers", name)
    conflicts = [key for key in _CONSUMER_OPTIONS if getattr(options, key)]
    for key in conflicts:
        report.discard((*loc, key))
    if spec.producer is not None:
        report.discard(("producer",))
        conflicts.append("producer")
    if spec.dead_letters:
        conflicts.append("dead_letters")
    if not conflicts:
        return
    if options.ignore or spec.producer is not None:
        alternative = f"to generate a worker or webhook, set `broker.client` and {_mapping_fix(spec, options)}"
    elif options.ignore_older:
        # Separate consumers would not compare each other's versions.
        messages = " and ".join(options.listed_names)
        alternative = f"set `handles` to one message with the fields of {messages}, and add `?` to those not shared"
    else:
        alternative = _separate_consumers_fix(name, options)
    listed = " and ".join(f"`{key}`" for key in conflicts)
    why = "with a list, your application builds each message, and the generated code never decodes or reads it"
    _reject(report, loc, listed, why, f"remove {listed}; or {alternative}")


def _reject(report: Report, consumer: Loc, conflict: str, why: str, fix: str) -> None:
    what = f"`handles` with a list of messages cannot be combined with {conflict}"
    report.key((*consumer, "handles"), "E326", what, why, fix)


def _mapping_fix(spec: shape.Spec, options: shape.Consumer) -> str:
    routes = ", ".join(f"TYPE_{number}: {name}" for number, name in enumerate(options.listed_names, 1))
    fix = f"write `handles: {{{routes}}}` with the types that the producer sends"
    path_fix = type_path_fix(spec)
    return f"{fix}, and {path_fix}" if path_fix else fix


def _separate_consumers_fix(name: str, options: shape.Consumer) -> str:
    shared = options.model_dump(exclude_unset=True, exclude={"handles", "stored_as"})
    lines = []
    for message in options.listed_names:
        settings = yaml.safe_dump(
            {"handles": message, **shared}, default_flow_style=True, sort_keys=False, width=math.inf
        )
        lines.append(f"`{name}_{snake_case(message)}: {settings.strip()}`")
    return (
        f"use one consumer per message: {' and '.join(lines)}. "
        f"New consumers do not recognize the messages that `{name}` has already processed"
    )
