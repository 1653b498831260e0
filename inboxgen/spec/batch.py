"""Validation of the `batch` consumer option."""

from collections.abc import Iterable, Mapping
from typing import Any

from inboxgen.model import Batch, Consumer
from inboxgen.spec import shape
from inboxgen.spec.report import Loc, Report

_EFFECT_CONFLICTS = {
    "external": (
        "a batch runs in one transaction, but an external effect runs outside any transaction",
        "remove `batch` or `effect`",
    ),
    "natural": (
        "a naturally idempotent consumer stores no markers, so there is nothing to claim in bulk",
        "remove `batch` or `effect`; to share a transaction, call the handler in your own loop",
    ),
}
# Options that cannot be combined with `batch: whole`, and why.
_WHOLE_BATCH_CONFLICTS = {
    "ignore_older": "each message's version must be checked immediately before that message is handled",
    "result": "the handler receives the whole batch and returns no per-message result",
}


def check_batch(report: Report, loc: Loc, options: shape.Consumer) -> None:
    """Report options that conflict with `batch` for the consumer at `loc`."""
    if options.batch and options.effect in _EFFECT_CONFLICTS:
        why, fix = _EFFECT_CONFLICTS[options.effect]
        report.key(
            (*loc, "batch"),
            "E326",
            f"`batch: {options.batch}` cannot be combined with `effect: {options.effect}`",
            why,
            fix,
        )
    for key, why in _WHOLE_BATCH_CONFLICTS.items():
        if options.batch == Batch.WHOLE and getattr(options, key):
            report.key(
                (*loc, key),
                "E326",
                f"`{key}` cannot be combined with `batch: whole`",
                why,
                f"use `batch: each`, or remove `{key}`",
            )


def check_functions(report: Report, consumers: Iterable[Consumer], locations: Mapping[Any, Loc]) -> None:
    """Report consumers whose function name collides with another consumer's batch function."""
    batch_owners = {f"{consumer.identifier}_batch": consumer.name for consumer in consumers if consumer.batch}
    verb = "claim" if report.scalars.get(("transaction",)) == "caller" else "consume"
    for consumer in consumers:
        owner = batch_owners.get(consumer.identifier)
        if owner is not None:
            report.key(
                locations.get(consumer.name, ("consumers", consumer.name)),
                "E301",
                f"`{verb}_{consumer.identifier}` is already the batch function of `{owner}`",
                "the generated package cannot export two functions with the same name",
                "rename one of the two consumers",
            )
