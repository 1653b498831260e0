"""Validation of the consumers' `broker_name` settings."""

from inboxgen.model import Inbox
from inboxgen.model.broker_names import NAME_RULES
from inboxgen.spec.report import Report


def check_broker_names(inbox: Inbox, report: Report) -> None:
    """Report names that are unused, invalid for the broker, or shared by two consumers."""
    if report.is_invalid("broker"):
        return
    rule = inbox.name_rule
    owners = {inbox.broker_name(consumer): consumer.name for consumer in inbox.consumers if not consumer.broker_name}
    for consumer in inbox.consumers:
        name = consumer.broker_name
        if not name:
            continue
        loc = ("consumers", consumer.name, "broker_name")
        owner = owners.setdefault(name, consumer.name)
        if rule is None:
            report.key(
                loc,
                "E325",
                f"`broker_name` requires a `broker.client` for one of {', '.join(NAME_RULES)}",
                "only these identify a consumer by name; queues are chosen with `run CONSUMER=QUEUE`",
                "remove `broker_name`",
            )
        elif problem := rule.problem(name):
            report.value(
                loc,
                "E352",
                f"the `broker_name` of `{consumer.name}` is not a valid name for a {rule.term}",
                problem,
                f"choose another name, such as `{rule.default(inbox.name, consumer.stored_name)}`",
            )
        elif owner != consumer.name:
            fix = "set a different `broker_name` for one of them"
            if not rule.is_address:
                fix += (
                    "; a new one starts at the oldest message and repeats those that have no marker, "
                    "unless you first create it at that consumer's position"
                )
            report.value(
                loc,
                "E353",
                f"consumers `{consumer.name}` and `{owner}` would share the {rule.term} `{name}`",
                "each message would reach only one of them",
                fix,
            )
