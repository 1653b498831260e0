"""Adoption on SQLite. Writers are locked out until the commit, so one check is enough."""

from collections.abc import Sequence

from inboxgen.dialects.adoption import BINARY_KINDS, MAX_PROBLEMS, AdoptsTable, Problems, Value
from inboxgen.dialects.fragments import variable
from inboxgen.dialects.layout import indented
from inboxgen.dialects.sqlite.script import CHECK_TABLE
from inboxgen.dialects.steps import in_function
from inboxgen.model import Inbox

# Creating this table takes the write lock.
_CREATE_CHECK_TABLE = f"CREATE TABLE {CHECK_TABLE} (problems CHECK (problems IS NULL))"


class Adoption(AdoptsTable):
    """Checks an existing table while it holds the write lock."""

    def checked_adoption(self, inbox: Inbox, problems: Problems, add_key: Sequence[str]) -> list[str]:
        checks = map(_refuse, (problems.table, problems.rows))
        return [*in_function(problems.function, (_CREATE_CHECK_TABLE, *checks, f"DROP TABLE {CHECK_TABLE}")), *add_key]

    def is_not_overridden(self, override: str) -> str:
        return f"NOT (SELECT {variable(override)} AS {override})"

    def value_as_text(self, value: Value) -> str:
        return f"hex({value.sql})" if value.kind in BINARY_KINDS else value.sql

    def concatenation(self, expressions: Sequence[str]) -> str:
        return " || ".join(expressions)


def _refuse(query: str) -> str:
    """Return a statement that fails with the problems. RAISE works only in triggers, and takes only a constant."""
    return (
        "-- Any problem fails as an invalid JSON path, and that error shows its text.\n"
        f"INSERT INTO {CHECK_TABLE}\n"
        "SELECT json_type('0', 'Cannot adopt. ' || group_concat(problem, ' ')) FROM (\n"
        f"{indented(query)}\n    LIMIT {MAX_PROBLEMS}\n)"
    )
