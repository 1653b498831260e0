"""The upgrade of a Redis inbox whose stored markers can hold shortened ids."""

from inboxgen.model import Inbox, Kind
from inboxgen.repository.plan.planner import Plan

# Up to this release, the worker used FastStream's parser, which cuts off the end of a header that is not ASCII.
_LAST_AFFECTED_RELEASE = "0.22.0"
_KINDS_BEYOND_ASCII = (Kind.STRING, Kind.BYTES, Kind.DIGEST)


def shortened_id_steps(plan: Plan) -> list[str]:
    """Describe how to correct the markers, if this run upgrades an inbox that may have stored such ids."""
    if not (plan.before and plan.previous) or plan.before.is_newer_than(_LAST_AFFECTED_RELEASE):
        return []
    if not _has_text_key_in_redis_header(plan.previous):
        return []
    return [
        "if FastStream producers send ids that are not ASCII, correct their markers before you deploy: "
        "the previous release cut off their end, so a resend would now be applied twice"
        "\n     Stop the producers, drain the stream, replay the dead letters, and stop the old workers. "
        "Then rename each shortened marker to the full id of the entry that was applied. Do not delete it."
        "\n     See `inboxgen explain docs/upgrading.md#shortened-ids-on-redis`"
    ]


def _has_text_key_in_redis_header(inbox: Inbox) -> bool:
    if not (inbox.transport and inbox.transport.broker == "redis"):
        return False
    paths = dict(inbox.producer.key) if inbox.producer else {}
    fields = {column.field for column in inbox.key if column.type.kind in _KINDS_BEYOND_ASCII and not column.default}
    if paths:
        return any(paths.get(field, "").startswith("header.") for field in fields)
    if {"stream", "entry_id"} <= {column.field for column in inbox.key}:  # The worker supplies these itself.
        fields -= {"stream", "entry_id"}
    return bool(fields)
