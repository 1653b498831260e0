"""Line breaks and indentation for SQL. Only whitespace between tokens changes."""

import re
import textwrap

from inboxgen.dialects.literals import text
from inboxgen.model import Dialect

INDENT = "    "
# The width of text inside quotes, which `wrap` cannot break later. It fits at the deepest indentation of a revision.
QUOTED_WIDTH = 52

# A bracket quotes a name in T-SQL. In PostgreSQL it follows a word or a parenthesis, and belongs to an array.
_UNBREAKABLE = re.compile(r"""--[^\n]*|'[^']*'|"[^"]*"|`[^`]*`|(?<![\w)])\[(?:[^\]\n]|\]\])*\]""")
_BEFORE_INSERT_CLAUSE = re.compile(rf"({_UNBREAKABLE.pattern})|(?<=\)) (?=VALUES \()|(?<=\S) (?=ON CONFLICT )")
# Where to break a line, from the best place to the worst. Each pattern matches at a space.
_BREAKS = (
    re.compile(r"(?<=,) | (?=(AND|FROM|GROUP|HAVING|JOIN|ON|OR|ORDER|SELECT|THEN|USING|WHERE)\b)"),
    re.compile(r" (?=(ADD|ALTER|AS|CHARACTER|DROP|NOT NULL|PARTITION|RENAME|TYPE)\b|[<=>]|\|\|)"),
    re.compile(r"(?<!NOT)(?<!SET)(?<!COLLATE)(?<!DEFAULT)(?<!INTERVAL) "),
)


def indented(sql: str) -> str:
    """Indent every line by one level."""
    return textwrap.indent(sql, INDENT)


def exists(query: str) -> str:
    """Return the condition that `query` returns a row."""
    return f"EXISTS (\n{indented(query)}\n)"


def message_lines(message: str, width: int = QUOTED_WIDTH) -> list[str]:
    """Split a message into lines that, joined without a separator, give it back."""
    with_whole_options = message.replace(" -x ", " -x\0")
    wrapped = textwrap.wrap(with_whole_options, width, break_long_words=False, break_on_hyphens=False)
    lines = [line.replace("\0", " ") for line in wrapped]
    return [*(f"{line} " for line in lines[:-1]), lines[-1]]


def continued_literal(message: str) -> str:
    """Return a message as one literal per line. PostgreSQL and MySQL concatenate such literals."""
    return "\n".join(map(text, message_lines(message)))


def in_clauses(sql: str, width: int) -> str:
    """Break an INSERT that is longer than `width` before its clauses, so that a diff shows a new column clearly."""
    return _BEFORE_INSERT_CLAUSE.sub(lambda match: match[1] or "\n", sql) if len(sql) > width else sql


def wrap(sql: str, width: int, dialect: Dialect | None = None, continuation: str = "") -> str:
    """Break the lines that are longer than `width`, where that is possible outside quotes and comments.

    SQLite stores DDL as it is written, and SQLAlchemy 2.0 reflects a constraint only if it is on one line. On that
    dialect, a constraint is broken only if there is a `continuation`: a line break that the database will not see.
    """
    masked = _UNBREAKABLE.sub(lambda match: re.sub(r"[^\n]", "_", match[0]), sql)
    lines = []
    for line, mask in zip(sql.split("\n"), masked.split("\n"), strict=True):
        parts = _wrap_line(line, mask, width)
        if len(parts) > 1 and dialect is Dialect.SQLITE and mask.lstrip().startswith("CONSTRAINT "):
            parts = [continuation.join(_wrap_line(line, mask, width - len(continuation))) if continuation else line]
        lines += parts
    return "\n".join(lines)


def _wrap_line(line: str, mask: str, width: int) -> list[str]:
    """Break one line. `mask` is the line with its unbreakable parts blanked out."""
    margin = line[: len(line) - len(line.lstrip())]
    lines = []
    while len(line) > width and (position := _best_break(mask, width)):
        lines.append(line[:position])
        line = line[position + 1 :]
        mask = mask[position + 1 :]
        first_word = mask.partition(" ")[0]
        has_room = len(margin + INDENT + first_word) <= width
        prefix = margin + INDENT if has_room else margin
        line = prefix + line
        mask = prefix + mask
    return [*lines, line]


def _best_break(mask: str, width: int) -> int | None:
    """Return the space to break at: outside parentheses, and between clauses or list items, if possible."""
    spaces = [match.start() for match in re.finditer(r"(?<=\S) (?=\S)", mask)]
    candidates = [position for position in spaces if width // 3 <= position <= width]

    def preference(position: int) -> tuple[int, list[bool], int]:
        depth = mask.count("(", 0, position) - mask.count(")", 0, position)
        return (-depth, [bool(pattern.match(mask, position)) for pattern in _BREAKS], position)

    if candidates:
        return max(candidates, key=preference)
    early = [position for position in spaces if position <= width]
    return early[-1] if early else next(iter(spaces), None)
