"""Checks that stop a migration while it could affect a waiting dead letter."""

from __future__ import annotations

from collections.abc import Sequence

from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check
from inboxgen.model import Inbox, KeyColumn, LetterTable

_COUNTS_HEADING = "Consumers and row counts"


def count_dead_letters(inbox: Inbox, table: LetterTable, database: Database, condition: str = "") -> str:
    """Return a query that counts each consumer's dead-lettered messages that satisfy `condition`."""
    consumer = database.quoted(table.consumer)
    source = database.in_schema(inbox.table, table.name)
    where = f"{database.quoted(table.state)} = 'dead'"
    if condition:
        where += f" AND ({condition})"
    return f"SELECT {consumer}, COUNT(*)\nFROM {source}\nWHERE {where}\nGROUP BY {consumer}"


def no_letters_before_table_drop(inbox: Inbox, table: LetterTable, database: Database, unless: str = "") -> Check:
    """Return the check that dropping the dead-letter table loses no message."""
    advice = f"{table.name} holds unprocessed messages. Replay or drop them first"
    return Check(
        count_dead_letters(inbox, table, database),
        advice,
        _COUNTS_HEADING,
        unless,
        table=database.in_schema(inbox.table, table.name),
    )


def no_letters_before_removal(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters that could match another message's marker without `columns`."""
    advice = (
        f"that could match the markers of other messages without {_fields(columns)}. "
        "Replay or drop them with the code from before this key change"
    )
    return _no_letters(inbox, database, ["IS NOT NULL"], advice)


def no_letters_before_drop(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters that the previous release stored during the deployment."""
    patterns = [f'%"{column.field}":%' for column in columns]
    advice = (
        f"whose key includes {_fields(columns)}. After this revision, the markers no longer show whether those "
        "messages were processed. Replay or drop them first"
    )
    return _no_letters(inbox, database, [f"LIKE {text(pattern)}" for pattern in patterns], advice)


def no_letters_before_narrowing(inbox: Inbox, columns: Sequence[KeyColumn], database: Database) -> tuple[Check, ...]:
    """Return the check for dead letters with a key. It is stored as JSON, so only a replay tests whether it fits."""
    advice = (
        f"whose {_fields(columns)} may not fit the new type. Replay or drop them first. If a key does not fit, export "
        "the message with dead-letters show --raw, and publish it with a new id"
    )
    return _no_letters(inbox, database, ["IS NOT NULL"], advice)


def _no_letters(inbox: Inbox, database: Database, predicates: Sequence[str], advice: str) -> tuple[Check, ...]:
    """Return the check for dead letters whose stored key satisfies any of the SQL `predicates`."""
    table = inbox.dead_letter_table
    if table is None:
        return ()
    condition = " OR ".join(f"{database.quoted(table.message_key)} {predicate}" for predicate in predicates)
    query = count_dead_letters(inbox, table, database, condition)
    name = database.in_schema(inbox.table, table.name)
    message = f"{table.name} has dead letters {advice}"
    return (Check(query, message, _COUNTS_HEADING, unless="keep_dead_letters", table=name),)


def _fields(columns: Sequence[KeyColumn]) -> str:
    return " and ".join(column.field for column in columns)
