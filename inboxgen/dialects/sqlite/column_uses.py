"""The check for views and triggers that use a column, because SQLite's DROP COLUMN overlooks some of them.

It reads a name in double quotes as a string once the column is gone, and ignores the columns that a trigger writes.
"""

import glob
import re
from collections.abc import Sequence

from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.layout import message_lines
from inboxgen.dialects.literals import text
from inboxgen.dialects.sqlite.script import CHECK_TABLE

_FIX = ". Drop these objects, run the migration again, and then re-create them without the dropped columns."
# The catalog has only the objects' text, so a match can be false. SQLite allows any non-ASCII character in a name.
_CHECK = """\
-- Fails with the message as an invalid JSON path, unless that is NULL.
CREATE TABLE {check_table} AS SELECT json_type('0', {problem}
    || group_concat(type || ' ' || name, ', ')
    || {fix}) AS used
FROM sqlite_master, (
    -- The pattern for a character that cannot be part of a name.
    SELECT '[^a-z0-9_$' || char(128) || '-' || char(1114111) || ']' AS edge
)
WHERE type IN ('view', 'trigger')
AND {mentions_table}
AND (
    {mentions_column}
)"""


def abort_if_used(table: str, columns: Sequence[str]) -> list[str]:
    """Return the statements that fail if a view or trigger mentions both the table and one of the columns.

    They create a table to take the write lock first. After a read, SQLite would not wait for that lock.
    """
    check = _CHECK.format(
        check_table=CHECK_TABLE,
        problem=_message(f"Dropping {', '.join(columns)} from {table} could break", end=" "),
        fix=_message(_FIX),
        mentions_table=_mentions(table),
        mentions_column="\n    OR ".join(map(_mentions, columns)),
    )
    return [fragment("CHECK_VIEWS_AND_TRIGGERS", check), f"DROP TABLE {CHECK_TABLE}"]


def _message(message: str, end: str = "") -> str:
    *lines, last = message_lines(message)
    return "\n    || ".join(map(text, (*lines, last + end)))


def _mentions(name: str) -> str:
    """Return the condition that an object's SQL has `name` as a whole identifier, in any case and with any quotes."""
    # A quotation mark within a name is doubled if the same mark encloses the name.
    pattern = re.sub("""["'`]""", r"\g<0>*", glob.escape(name))
    return f"lower(sql) || ' ' GLOB '*' || edge || lower({text(pattern)}) || edge || '*'"
