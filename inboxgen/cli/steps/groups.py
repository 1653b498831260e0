"""Where the Kafka, NATS or Redis group of an added consumer starts. Only the user knows which messages it needs."""

from inboxgen.cli.steps.consumers import added_consumers
from inboxgen.model import Inbox
from inboxgen.repository.plan.planner import Plan
from inboxgen.runtime.support.shell import quote

# The command that creates a group at the end, and how to start it at another group's position.
_POSITIONING = {
    "kafka": (
        "kafka-consumer-groups.sh --bootstrap-server HOST --group {group} --topic TOPIC "
        "--reset-offsets --to-latest --execute",
        "repeat the command for each partition, with `--topic TOPIC:PARTITION`, and `--to-offset` with "
        "that group's CURRENT-OFFSET from `--describe` instead of `--to-latest`",
    ),
    "nats": (
        "nats consumer add STREAM {group} --pull --deliver new --ack explicit --max-pending 1000000 --defaults",
        "replace `new` with that durable's `delivered.stream_seq` plus 1, from `nats consumer info --json`",
    ),
    "redis": (
        "redis-cli XGROUP CREATE STREAM {group} $",
        "replace `$` with that group's last-delivered-id, from `XINFO GROUPS`",
    ),
}


def group_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Say how to position each group that this run adds. Adding the first broker has a warning of its own."""
    previous = plan.previous
    rule = inbox.name_rule
    if not (previous and previous.transport and inbox.transport and rule) or rule.is_address:
        return []
    broker = inbox.transport.broker
    command, takeover = _POSITIONING[broker]
    steps = []
    # On another kind of broker, every group is new.
    for consumer in added_consumers(inbox, previous if previous.name_rule == rule else None):
        group = inbox.broker_name(consumer)
        filters = " Add a `--filter` for each subject that you pass to `run`." if broker == "nats" else ""
        lines = (
            f"decide where {consumer.name} starts: a new {rule.term} {group!r} will read the whole history, "
            "and process every old message",
            f"To skip those, create it before you deploy: `{command.format(group=quote(group))}`.{filters}",
            f"If it takes over another consumer's job, stop that one with no message pending, and {takeover}.",
        )
        steps.append("\n     ".join(lines))
    return steps
