"""How a spec change affects the messages that wait in the outbox."""

from collections.abc import Iterator

from inboxgen.changes.checks import no_rows
from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Check
from inboxgen.model import Inbox, OutboxTable
from inboxgen.model.outbox import OutboxBroker, OutboxSettings


def no_unsent_messages(inbox: Inbox, table: OutboxTable, database: Database) -> Check:
    """Return the check that dropping the outbox table loses no message."""
    message = f"{table.name} holds unsent messages. Relay or drop them first, with code that has the outbox."
    return no_rows(inbox, database, "unsent_messages", "", message, table=table.name, locks=True)


def unsent_message_notes(old: Inbox, new: Inbox) -> Iterator[str]:
    """Yield a note for each change that strands, misdirects or reorders unsent messages."""
    if old.outbox is None:
        return
    if new.outbox is None:
        yield "keep a relay of the previous release running until the outbox is empty: the new code has no relay"
        return
    if old.outbox.broker is not new.outbox.broker:
        yield (
            f"`outbox.broker` changes from {old.outbox.broker} to {new.outbox.broker}: stop publishing and let the "
            "outbox drain before you deploy, because a relay sends every waiting message to its own broker"
        )
        return
    if tasks := _added_celery_tasks(old.outbox, new.outbox):
        yield (
            f"the outbox now sends {', '.join(tasks)}: deploy the Celery workers first, then every relay, then the "
            "code that publishes. An older relay can send a task that it does not know to the default queue"
        )
    old_routes = {route.message: route for route in old.outbox.routes}
    for after in new.outbox.routes:
        before = old_routes.get(after.message, after)
        if before.to != after.to:
            yield (
                f"waiting {after.message} messages still go to {before.to}: keep it until they are sent. "
                f"Newer ones can reach {after.to} first"
            )
        elif before.key != after.key:
            yield f"the key of {after.message} changes: newer messages can overtake those published before the change"


def _added_celery_tasks(old: OutboxSettings, new: OutboxSettings) -> list[str]:
    if new.broker is not OutboxBroker.CELERY:
        return []
    return sorted({route.to for route in new.routes} - {route.to for route in old.routes})
