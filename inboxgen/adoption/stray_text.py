"""Handle the text around a script's statements that is not SQL. It has no semicolon, so it hides the next statement."""

import re
from collections.abc import Iterator
from itertools import pairwise

from inboxgen.adoption import AdoptionError
from inboxgen.adoption.clause import Clause, Item
from inboxgen.model import MYSQL_DIALECTS, Dialect

CREATE_TABLE = ("CREATE TABLE", "CREATE UNLOGGED TABLE", "CREATE OR REPLACE TABLE")
ALTER_TABLE = ("ALTER TABLE", "ALTER ONLINE TABLE", "ALTER IGNORE TABLE", "ALTER ONLINE IGNORE TABLE")
INDEX_CHANGES = ("DROP INDEX", "ALTER INDEX")  # These need not name their table.
_DDL = (*CREATE_TABLE, *ALTER_TABLE, *INDEX_CHANGES, "DROP TABLE", "RENAME TABLE", "CREATE UNIQUE")
_DDL_FIRST_WORDS = {phrase.split()[0] for phrase in _DDL}
_LOOKAHEAD = 6  # The longest start to recognize is DROP INDEX IF EXISTS name ON.
# After one of these words, DDL is a privilege, a command's subject or the body of a routine.
_MENTIONS_DDL = ("GRANT", "REVOKE", "SHOW")
_ROUTINES = ("FUNCTION", "PROCEDURE", "TRIGGER", "EVENT")
# A log that was copied from a web page can have no-break spaces.
_ALEMBIC_LOG = re.compile(r"^[-\d:., \xa0]*(DEBUG|INFO|WARN\w*|ERROR)[ \xa0]+\[alembic[\w.]*\].*", re.MULTILINE)
# What the mysql client prints around the result of SHOW CREATE TABLE, as a table or with \G.
_RESULT_HEADING = re.compile(r"^\| Table +\| Create Table +\||^Create Table: ", re.MULTILINE)
_RESULT_FRAME = re.compile(
    r"^(mysql|MariaDB \[[^\]\n]*\])> (?i:SHOW CREATE TABLE) .*"
    r"|^\+-[-+]*\+|^\| Table +\| Create Table +\||^\| [^|\n]+ \| (?=CREATE TABLE )|\|(?= *\n\+-)"
    r"|^\*+ 1\. row \*+|^ *Table: .*(?=\nCreate Table: )|^Create Table: "
    r"|^1 row in set.*",
    re.MULTILINE,
)
_DDL_AT_LINE_START = re.compile(r"^[ \t]*(CREATE|ALTER|DROP|RENAME) +(TABLE|INDEX|UNIQUE)\b", re.MULTILINE | re.I)


class HiddenStatementError(AdoptionError):
    """Skipping the statement could give a wrong spec, and the text before it could change its meaning."""

    def __init__(self, text_line: int, statement_line: int) -> None:
        if text_line == statement_line:
            problem = "cannot interpret the text before a statement that may concern the table"
            fix = "export the table's current definition"
        else:
            problem = f"this text hides the statement on line {statement_line}, which may concern the table"
            fix = "end it with a semicolon if it is"
        super().__init__(f"line {text_line}: {problem}. Remove the text if it is not SQL, {fix}, or use --url.")


def is_harmless_command(line: list[Item], dialect: Dialect) -> bool:
    """Return whether a line is a client command that needs no semicolon and, unlike `.read`, changes no table."""
    match [item.word for item in line]:
        case ["USE", _]:
            return dialect in MYSQL_DIALECTS
        case [".", "BAIL", _]:
            return dialect is Dialect.SQLITE
    return False


def without_known_output(script: str) -> str:
    """Remove Alembic's log lines and the mysql client's frame. Each remaining line keeps its number."""
    script = _ALEMBIC_LOG.sub("", script)
    return _RESULT_FRAME.sub(";", script) if _RESULT_HEADING.search(script) else script


def reject_apostrophe(script: str, start: int, end: int) -> None:
    """Raise if the string between these offsets only begins in a word such as "can't", and swallows a statement."""
    if script[start] == "'" and script[start - 1 : start].isalpha():
        statement = _DDL_AT_LINE_START.search(script, start, end)
        if statement:
            raise HiddenStatementError(*(script.count("\n", 0, offset) + 1 for offset in (start, statement.start())))


def inner_statements(clause: Clause) -> list[Clause]:
    """Return each DDL statement in the clause that follows other text without a semicolon."""
    bounds = pairwise((*_inner_starts(clause), len(clause.items)))
    return [_part(clause, start, end) for start, end in bounds]


def _inner_starts(clause: Clause) -> Iterator[int]:
    if clause.at("ALTER PUBLICATION", "ALTER EXTENSION"):  # Their DROP TABLE only removes a member.
        return
    may_be_routine = clause.at("CREATE") and not clause.at(*_DDL, "CREATE INDEX")
    start = 0
    for position, item in enumerate(clause.items[1:], start=1):
        if item.word in _ROUTINES and may_be_routine and start == 0:
            return
        if item.word not in _DDL_FIRST_WORDS or (clause.at(*_MENTIONS_DDL) and item.line == clause.line):
            continue
        following = _part(clause, position, position + _LOOKAHEAD)
        if following.at(*INDEX_CHANGES) and _is_action(_part(clause, start, position), following):
            continue
        if following.at(*_DDL):
            start = position
            yield start


def _is_action(before: Clause, change: Clause) -> bool:
    """Return whether a DROP INDEX or ALTER INDEX belongs to an ALTER TABLE that precedes it."""
    if not before.accept(*ALTER_TABLE):
        return False
    if before.dialect in MYSQL_DIALECTS:  # Only the statement names its table.
        after_name = change.items[5 if change.at("DROP INDEX IF EXISTS") else 3 :]
        return not (after_name and after_name[0].word == "ON")
    # Elsewhere, it can only change a column named `index`, and then it follows a comma or the table's name.
    before.accept("IF EXISTS")
    before.accept("ONLY")
    words = [item.word for item in before.items if not item.placeholder]
    return words[-1:] == [","] or all(word == "." for word in words[1::2])


def _part(clause: Clause, start: int, end: int) -> Clause:
    return Clause(clause.items[start:end], clause.dialect, clause.line)
