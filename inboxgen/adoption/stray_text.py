"""Handle the text around a script's statements that is not SQL. It has no semicolon, so it hides the next statement."""

from __future__ import annotations

import re

from inboxgen.adoption import AdoptionError

_ALEMBIC_LOG = re.compile(r"^[-\d:., ]*(DEBUG|INFO|WARN\w*|ERROR) +\[alembic[\w.]*\].*", re.MULTILINE)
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
        super().__init__(
            f"line {text_line}: this text hides the statement on line {statement_line}, which may concern the table. "
            "Remove the text if it is not SQL, or else end it with a semicolon."
        )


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
