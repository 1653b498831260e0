"""Marks in a statement's text, for the parts that an Alembic revision fills in and a SQL file spells out.

The marks are control characters, which a spec cannot contain.
"""

import re
from collections.abc import Iterable

# Matches a fragment that has no other fragment inside.
FRAGMENT = re.compile(r"\x02(?P<name>\w+)\x1a(?P<sql>[^\x02\x03]*)\x03")
FRAGMENT_NAME = re.compile(r"\x02(\w+)\x1a")
VARIABLE = re.compile(r"\x04(?P<name>\w+)\x05")
# A fragment with such a name is a check, which is a constant even if it runs only once.
CHECK_PREFIXES = ("CHECK_", "ABORT_", "REQUIRE_")


def fragment(name: str, sql: str) -> str:
    """Mark `sql`, so that a revision which repeats it defines it once, as the constant `name`."""
    return f"\x02{name}\x1a{sql}\x03"


def variable(name: str) -> str:
    """Mark the place of a Python variable. The dialects use it for overrides, which are FALSE in a SQL file."""
    return f"\x04{name}\x05"


def variables_in(statements: Iterable[str]) -> list[str]:
    """Return the names of the variables, each once."""
    return list(dict.fromkeys(name for statement in statements for name in VARIABLE.findall(statement)))


def spelled_out(sql: str) -> str:
    """Return `sql` without marks, as it runs if no check is overridden."""
    while FRAGMENT.search(sql):
        sql = FRAGMENT.sub(r"\g<sql>", sql)
    return VARIABLE.sub("FALSE", sql)
