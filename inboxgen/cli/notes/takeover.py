"""Warn when generated code starts to receive the messages of an inbox that the application has called itself."""

from inboxgen.diagnostics.report import printable
from inboxgen.model import Inbox
from inboxgen.repository.plan.planner import Plan
from inboxgen.runtime.support.shell import quote


def takeover_warning(inbox: Inbox, plan: Plan) -> str:
    """Return the warning if this run adds `broker.client`, or an empty string."""
    if not plan.previous or plan.previous.transport or not inbox.transport:
        return ""
    paths = [f"`{path}`" for _, path in inbox.producer.key] if inbox.producer else []
    source = " and ".join(paths) or "its default source, such as a header or the broker's own id"
    lines = [
        "warning: adding `broker.client` can apply earlier messages a second time. Before you deploy:",
        f"  - The key is now read from {source}. If the existing markers hold another value, put its path in "
        f"`producer.key`, and run `inboxgen new {quote(plan.spec_path)} --accept-key-paths`.",
    ]
    rule = inbox.name_rule
    if rule and not rule.is_address and not all(consumer.broker_name for consumer in inbox.consumers):
        lines.append(
            f"  - If your own loop has a {rule.term}, set the consumer's `broker_name` to it. "
            "A new one starts at the oldest message, and repeats those that have no marker."
        )
    lines.append("  - Read `inboxgen explain docs/runtime.md#replace-your-own-loop`.")
    return printable("".join(f"{line}\n" for line in lines))
