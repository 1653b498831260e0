"""SQL as Python string literals for `op.execute`."""

import re
import textwrap

from inboxgen.dialects.fragments import VARIABLE
from inboxgen.dialects.layout import INDENT, wrap
from inboxgen.model import Dialect
from inboxgen.targets.rendering.formatting import LINE_LENGTH

# What SQLAlchemy would read as a bind parameter, or as an escaped one.
_BIND_PARAMETER = re.compile(r"(?<![:\w]):[\w$]|\\:")
# Stands for a backslash at the end of a line, until the SQL has been escaped. A spec cannot contain this character.
_CONTINUATION = " \x06"


def with_literal(before: str, sql: str, after: str, margin: int, dialect: Dialect | None = None) -> str:
    """Return the code `before`, a literal for `sql`, and `after`, for a statement that is indented by `margin`."""
    if constant := VARIABLE.fullmatch(sql):
        return f"{before}{constant['name']}{after}"
    if _BIND_PARAMETER.search(sql):
        sql = sql.replace(":", r"\:")
    is_formatted = bool(VARIABLE.search(sql))
    prefix = "f" if is_formatted else ""
    width = LINE_LENGTH - margin
    if "\n" not in sql and not ("'" in sql and '"' in sql):
        quote = "'" if '"' in sql else '"'
        line = f"{before}{prefix}{quote}{_escaped(sql, is_formatted)}{quote}{after}"
        if len(line) <= width:
            return line
    parts = wrap(sql, width - len(INDENT), dialect, _CONTINUATION).split(_CONTINUATION)
    body = textwrap.indent(" \\\n".join(_escaped(part, is_formatted) for part in parts), INDENT)
    end = f'"""{after}'
    last_line = body.rpartition("\n")[2]
    if last_line.endswith('"') or len(last_line + end) > width:
        end = f"\n{end}"
    return f'{before}{prefix}"""\n{body}{end}'


def _escaped(sql: str, is_formatted: bool) -> str:
    sql = sql.replace("\\", "\\\\").replace('"""', r"\"\"\"")
    if is_formatted:
        sql = VARIABLE.sub(r"{\g<name>}", sql.replace("{", "{{").replace("}", "}}"))
    return "".join(char if char == "\n" or char.isprintable() else repr(char)[1:-1] for char in sql)
