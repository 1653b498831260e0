"""Recognizes reads, savepoints and uses of the last id, in every SQL dialect."""

import re
from typing import Literal, NamedTuple

from .database import COMMENTS, cached_by_sql

# The parts of a statement that can contain any word.
_NOT_KEYWORDS = re.compile(
    r"""
    \b[Ee]'(?>[^'\\]+|\\.|'')*+'           # a string with escapes
    | '[^']*' | "[^"]*" | `[^`]*`          # a string or a quoted name
    | \[\w+\]                              # SQL Server's quoted name
    | (?<!\w)(\$(?!\d)\w*\$).*?\1          # a dollar-quoted string
    | --[^\n]* | ^\s*\#[^\n]* | /\*.*?\*/  # a comment
    | %\(\w+\)s                            # a parameter
    | (\.|\bAS[ ])\w+\b(?!\()              # a qualified column or a label
    | (?P<unclosed>(?:/\*|(?<!\w)\$(?!\d)\w*\$).*)
    """,
    re.DOTALL | re.VERBOSE,
)
_READ_OR_SAVEPOINT = re.compile(
    r"[( ]*(SELECT|WITH|VALUES|SHOW|SET LOCAL|SAVEPOINT|RELEASE|ROLLBACK)\b"
    # These write only if they run another statement, as in SET NOCOUNT ON EXEC pay.
    r"|(SET|EXPLAIN|PRAGMA) (?!.*\b(CREATE|EXEC|EXECUTE|REFRESH|STATEMENT)\b)"
    r"|BEGIN( DEFERRED| IMMEDIATE| EXCLUSIVE)?$"
    r"|SAVE TRAN|IF @@TRANCOUNT = 0 BEGIN TRANSACTION$"  # SQL Server's savepoints
)
# A clause that makes a WITH or a SELECT write. FOR UPDATE and FOR NO KEY UPDATE only
# lock rows.
_WRITE_CLAUSE = re.compile(r"\b(INSERT|(?<!FOR )(?<!KEY )UPDATE|DELETE|MERGE|INTO)\b")
# Group 1 is a call that reads the connection's last inserted id. NEXTVAL or a semicolon
# before it matches without that group, because the SQL may then have generated the id.
_LAST_ID = re.compile(r"NEXTVAL|;|((LASTVAL|LAST_INSERT_(ROW)?ID) ?\( ?\)|@@IDENTITY)")
_UPDATE_OR_DELETE = re.compile(rf"(?i){COMMENTS}(UPDATE|DELETE)\b")
_NEW_ID = re.compile(r"\b(NEXTVAL|LAST_INSERT_ID|DEFAULT|INSERT)\b")


def may_write(sql: str) -> bool:
    """Return False only for a statement that changes no row, except by a function."""
    if sql.startswith("INSERT "):
        return True
    words = _words(sql)
    statements = (part.strip() for part in words.rstrip("; ").split(";"))
    starts_as_reads = all(map(_READ_OR_SAVEPOINT.match, statements))
    return not starts_as_reads or bool(_WRITE_CLAUSE.search(words))


def may_call_function(sql: str) -> bool:
    """Return whether a statement that looks like a read could write by a function."""
    return "(" in _keyword_text(sql) and not may_write(sql)


def may_generate_id(sql: str) -> bool:
    """Return whether a statement can change the connection's newest id."""
    if _UPDATE_OR_DELETE.match(sql):
        return bool(_NEW_ID.search(_words(sql)))
    return may_write(sql) or may_call_function(sql)


def last_id_call(sql: str) -> str | None:
    """Return the function with which a statement reads an earlier INSERT's id."""
    text = sql.upper()  # A bulk INSERT is long, so look for the names first.
    if not ("LASTVAL" in text or "LAST_INSERT" in text or "@@IDENTITY" in text):
        return None
    match = _LAST_ID.search(_words(sql))
    return match[1] if match else None


def _words(sql: str) -> str:
    return " ".join(_keyword_text(sql).upper().split())


def _keyword_text(sql: str) -> str:
    """Replace each part that cannot contain a keyword with a space.

    If a comment or dollar quote seems to have no end, the pattern has misread the SQL,
    as it can after MySQL's backslash-escaped quote. The rest of the text is then kept
    as it is, so that it is scanned only once and no write in it is missed.
    """
    return _NOT_KEYWORDS.sub(lambda part: part["unclosed"] or " ", sql)


# On SQL Server, what looks like MySQL's comment can be the name, as in SAVE TRAN #a.
_WORD_END = rf"\b(?:{COMMENTS}|\s*+)"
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
