"""Builds the dead-letter table and determines the retry limits."""

from dataclasses import fields
from datetime import timedelta

from inboxgen.model import LETTER_TYPES, LetterTable, Naming
from inboxgen.spec import shape
from inboxgen.spec.delivery import MAX_RETENTION
from inboxgen.spec.formats import duration
from inboxgen.spec.report import Report
from inboxgen.spec.tables import Names
from inboxgen.spec.transport import DEFAULT_MAX_DELIVERIES

# With a webhook worker's delays, these take about three days, as a provider's retries do.
_REQUEST_ATTEMPTS = 30


def table(spec: shape.Spec) -> LetterTable | None:
    """Return the dead-letter table, or None if `dead_letters` is disabled.

    Its name derives from the inbox name, so renaming the inbox table does not affect it.
    """
    if not spec.dead_letters:
        return None
    naming = Naming(spec.naming)
    names = Names({}, naming)
    name = names.column(names.compose(spec.inbox, "dead_letters"))
    primary = "PK" if naming is Naming.EF_CORE else "pk"
    unique = "AK" if naming is Naming.EF_CORE else "uq"
    columns = {field.name: names.column(field.name) for field in fields(LetterTable) if field.name in LETTER_TYPES}
    return LetterTable(name, names.compose(primary, name), names.compose(unique, name, columns["identity"]), **columns)


def max_retry_age(spec: shape.Spec, report: Report) -> timedelta:
    """Validate and return the age limit for retries that do not count towards `max_failures`."""
    loc = ("max_retry_age",)
    age = duration(spec.max_retry_age)
    fix = "set it to how long a failing message should be retried, such as 1d"
    if not age:
        report.value(loc, "E329", f"`max_retry_age` must be greater than zero, got {spec.max_retry_age}", fix=fix)
    elif age > MAX_RETENTION:
        report.value(loc, "E210", f"`max_retry_age: {spec.max_retry_age}` exceeds the maximum of 100 years", fix=fix)
    tracks_retries = spec.dead_letters or (spec.broker and spec.broker.client)
    already_reported = any(report.is_invalid(key) for key in ("broker", "dead_letters", "max_retry_age"))
    if report.has(*loc) and not tracks_retries and not already_reported:
        report.key(
            loc,
            "E325",
            "`max_retry_age` requires `broker.client` or `dead_letters`",
            "nothing else records when a message first failed",
            "remove `max_retry_age`, or add `broker.client` or `dead_letters`",
        )
    return age


def max_failures(spec: shape.Spec, report: Report) -> int:
    """Return the number of failures after which a message is dead-lettered, or 0 if `dead_letters` is disabled.

    The default is one less than `max_deliveries`, so the message is stored before the broker discards it.
    """
    if not spec.dead_letters:
        return 0
    configured = spec.dead_letters.max_failures if isinstance(spec.dead_letters, shape.DeadLetters) else None
    if spec.broker and spec.broker.worker:
        return configured or _REQUEST_ATTEMPTS
    deliveries = spec.broker.max_deliveries if spec.broker else None
    if configured and deliveries and configured >= max(deliveries, 2):
        report.value(
            ("dead_letters", "max_failures"),
            "E362",
            f"`max_failures: {configured}` must be less than the broker's `max_deliveries: {deliveries}`",
            "the broker would stop delivering the message before it is marked as a dead letter",
            f"use at most {max(deliveries - 1, 1)}, or remove `max_failures`",
        )
    if configured:
        return configured
    if deliveries:
        return max(deliveries - 1, 1)
    if spec.broker and spec.broker.client:
        return DEFAULT_MAX_DELIVERIES - 1  # the worker's limit without a dead-letter table
    if not report.is_invalid("dead_letters") and not report.is_invalid("broker"):
        report.key(
            ("dead_letters",),
            "E361",
            "`dead_letters` requires a failure limit",
            "the default limit is derived from `broker.max_deliveries`, which is not set",
            "write `dead_letters: {max_failures: 5}`, or add `max_deliveries` to `broker`",
        )
    return 0
