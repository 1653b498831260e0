"""Say how a spec was understood, so that its author can notice a mistake before deploying it."""

from inboxgen.diagnostics.report import printable
from inboxgen.model import Inbox, Table, Uniqueness
from inboxgen.model.message import nested_in
from inboxgen.spec.delivery import duration_in_words

_MAX_LISTED_NAMES = 5


def overview(inbox: Inbox) -> str:
    """Describe the table, its unique key, the API and any retention in one line."""
    columns = [f"{column.column} {column.type}" for column in inbox.key]
    columns.append(f"{inbox.table.consumer} {inbox.consumer_type}")
    uniqueness = "a unique index" if inbox.uniqueness is Uniqueness.INDEX else "an alternate key"
    text = f"{_describe_table(inbox.table)} has {uniqueness} on ({', '.join(columns)}). The API is {inbox.api}"
    if inbox.retention:
        text += f", and the retention is {duration_in_words(inbox.retention.window)}"
    return f"note: {printable(text)}\n"


def _describe_table(table: Table) -> str:
    if table.per_tenant:
        return f"table {table.name} in each tenant's schema"
    return f"table {table.schema}.{table.name}" if table.schema else f"table {table.name}"


def unused_messages_note(inbox: Inbox) -> str:
    """Return a note if a `handles` seems to be forgotten, or else an empty string."""
    untyped = [consumer.name for consumer in inbox.consumers if not consumer.body_messages]
    unused = _unused_messages(inbox)
    if not (untyped and unused):
        return ""
    return (
        f"note: nothing uses {_listed(unused)} in `messages`, and there is no `handles` for {_listed(untyped)}. "
        f"Assign a message in `consumers`, for example `{untyped[0]}: {{handles: {unused[0]}}}`\n"
    )


def _unused_messages(inbox: Inbox) -> list[str]:
    """Return the names of the messages that no consumer, outbox route or other message refers to."""
    used = {message.name for consumer in inbox.consumers for message in consumer.messages}
    used |= {consumer.result.name for consumer in inbox.consumers if consumer.result}
    used |= {nested.name for message in inbox.messages for nested in nested_in(message.fields)}
    if inbox.outbox:
        used |= {route.message for route in inbox.outbox.routes}
    return [message.name for message in inbox.messages if message.name not in used]


def _listed(names: list[str]) -> str:
    listed = ", ".join(names[:_MAX_LISTED_NAMES])
    omitted = len(names) - _MAX_LISTED_NAMES
    return f"{listed} and {omitted} more" if omitted > 0 else listed
