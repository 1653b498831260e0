"""Builds the page of `inboxgen explain outcomes` from the tables that also drive code generation."""

from inboxgen.brokers.clients import CLIENTS, Client
from inboxgen.brokers.outcomes import DELIVERY_RESULTS

_INTRODUCTION = """\
# Outcomes: when a message is acknowledged, retried or dead-lettered

If the spec names a client, as in `broker: {{kind: rabbitmq, client: pika}}`, the generated worker follows this table.
Otherwise your own consumer loop must. Never acknowledge a message after an error, unless a copy of it is stored.

| Outcome or error | Meaning | Action |
|---|---|---|
{rows}

A retry redelivers the message after a delay. Backing off does the same, and most clients also stop receiving during the
delay. If an outcome has a `retry_after`, the message is retried after that time instead.

A message is dead-lettered when its counted failures reach `dead_letters.max_failures`. The default is one less than
`broker.max_deliveries`, or 9, or 30 with `broker.worker`. With `dead_letters` in the spec, dead letters are stored in
the database instead of the broker, and a poison message has the reason `died`.

A message that keeps failing with `NotApplied`, or with a timeout or deadlock in the handler's SQL, is dead-lettered
after `max_retry_age`. A database outage never dead-letters a message."""


def page() -> str:
    """Return the page as Markdown."""
    rows = "\n".join(f"| {result.name} | {result.meaning} | {result.action} |" for result in DELIVERY_RESULTS)
    # The sync and async variants of a client share one section.
    clients = {(client.broker, client.name): client for client in CLIENTS}
    sections = [_INTRODUCTION.format(rows=rows), *map(_client_section, clients.values())]
    return "\n\n".join(sections) + "\n"


def _client_section(client: Client) -> str:
    lines = [f"## {client.name}, for {client.broker}", ""]
    lines += [f"- {action}: {description}." for action, description in client.actions.items()]
    if client.note:
        lines += ["", client.note]
    return "\n".join(lines)
