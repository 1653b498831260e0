"""Checks that stop a migration while it could affect a waiting dead letter."""

from collections.abc import Sequence

from inboxgen.changes.checks import no_rows, overridable
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check
from inboxgen.model import Inbox, KeyColumn, LetterTable


def no_letters_before_table_drop(inbox: Inbox, table: LetterTable, database: Database) -> Check:
    """Return the check that dropping the dead-letter table loses no message."""
    condition = _is_dead(table, database)
    if inbox.is_webhook:
        # A sender may never repeat a request, so a failing row can be the only copy too. A shared row is only a body.
        condition = f"{database.quoted(table.state)} <> 'shared'"
    message = f"{table.name} holds unprocessed messages. Replay or drop them first, with code that has dead_letters."
    if inbox.queues_requests:
        message = f"{table.name} holds unprocessed messages. With the earlier code, run the worker and replay the rest."
    return no_rows(inbox, database, "dead_letters", condition, message, table=table.name, locks=True)


def no_letters_before_removal(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters that could match another message's marker without `columns`.

    It takes no lock, because the previous release keeps running. The contract migration checks again.
    """
    reason = (
        f"Dead letters could match other markers without {_fields(columns)}. Replay or drop them with the old code."
    )
    return _no_letters(inbox, database, ["IS NOT NULL"], reason, locks=False)


def no_letters_before_drop(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters that the previous release stored during the deployment."""
    patterns = [f'%"{column.field}":%' for column in columns]
    reason = f"Dead letters have a key that includes {_fields(columns)}. Replay or drop them first."
    return _no_letters(inbox, database, [f"LIKE {text(pattern)}" for pattern in patterns], reason, locks=True)


def no_letters_before_narrowing(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters with a key. It is stored as JSON, so only a replay tests whether it fits."""
    reason = f"Dead letters have a {_fields(columns)} that may not fit the new type. Replay or drop them first."
    return _no_letters(inbox, database, ["IS NOT NULL"], reason, locks=True)


def _no_letters(
    inbox: Inbox, database: Database, predicates: Sequence[str], message: str, *, locks: bool
) -> tuple[Check, ...]:
    """Return the check for dead letters whose stored key satisfies any of the SQL `predicates`."""
    table = inbox.dead_letter_table
    if table is None:
        return ()
    has_key = " OR ".join(f"{database.quoted(table.message_key)} {predicate}" for predicate in predicates)
    condition = f"{_is_dead(table, database)} AND ({has_key})"
    check = no_rows(inbox, database, "dead_letters", condition, message, table=table.name, locks=locks)
    return (overridable(check, "keep_dead_letters", inbox),)


def _is_dead(table: LetterTable, database: Database) -> str:
    return f"{database.quoted(table.state)} = 'dead'"


def _fields(columns: Sequence[KeyColumn]) -> str:
    return " and ".join(column.field for column in columns)
