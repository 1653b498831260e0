"""Recognizes the savepoint statements of every database, with or without comments."""

import re
from typing import Literal, NamedTuple

from . import COMMENTS, cached_by_sql

_WORD_END = rf"\b{COMMENTS}"
_TRANSACTION = rf"TRAN(?:SACTION)?{_WORD_END}"
_SAVEPOINT = rf"SAVEPOINT{_WORD_END}"
# The forms with TRAN or TRANSACTION and no TO are SQL Server's.
_STATEMENT = re.compile(rf"""(?ix) {COMMENTS} (?:
    (?: (?P<set> {_SAVEPOINT} | SAVE {_WORD_END} {_TRANSACTION} )
      | (?P<release> RELEASE {_WORD_END} (?:{_SAVEPOINT})? )
      | ROLLBACK {_WORD_END} (?: WORK {_WORD_END} | {_TRANSACTION} )?
        TO {_WORD_END} (?:{_SAVEPOINT})?
      | ROLLBACK {_WORD_END} {_TRANSACTION} (?!AND\b)
    ) (?P<name> "[^"]+" | '[^']+' | `[^`]+` | \[[^\]]+\] | [\w@\#$]+ )
    | ROLLBACK \b )""")


class SavepointStatement(NamedTuple):
    """What a statement does, and to which savepoint."""

    action: Literal["set", "release", "rollback"]
    # In lowercase and without quotes. Empty for a rollback of the whole transaction.
    name: str


@cached_by_sql
def parse_savepoint(sql: str) -> SavepointStatement | None:
    """Describe a statement that sets or releases a savepoint, or that rolls back."""
    match = _STATEMENT.match(sql)
    if match is None:
        return None
    name = (match["name"] or "").strip("\"'`[]").lower()
    if match["set"]:
        return SavepointStatement("set", name)
    return SavepointStatement("release" if match["release"] else "rollback", name)


def is_savepoint_rollback(sql: str) -> bool:
    """Return whether a statement rolls back to a savepoint."""
    statement = parse_savepoint(sql)
    return bool(statement and statement.action == "rollback" and statement.name)
