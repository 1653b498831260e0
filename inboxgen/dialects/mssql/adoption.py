"""Adoption on SQL Server. Each check must be its own batch, because a missing column fails a whole batch."""

from collections.abc import Sequence

from inboxgen.dialects.adoption import BINARY_KINDS, MAX_PROBLEMS, AdoptsTable, Problems, Value
from inboxgen.dialects.fragments import variable
from inboxgen.dialects.layout import indented
from inboxgen.dialects.steps import in_function
from inboxgen.model import Inbox, Kind

# THROW takes at most 2,048 characters, and drops a message with a single percent sign.
_REFUSE = """\
DECLARE @problems nvarchar(2048);
SELECT @problems = REPLACE(STRING_AGG(CAST(problem AS nvarchar(max)), N' '),
    NCHAR(37), REPLICATE(NCHAR(37), 2))
FROM (SELECT TOP ({limit}) problem FROM (
{query}
) AS found) AS listed;
IF @problems IS NOT NULL
    THROW 50003, @problems, 1"""


class Adoption(AdoptsTable):
    """Checks an existing table, and throws its problems."""

    def checked_adoption(self, inbox: Inbox, problems: Problems, add_key: Sequence[str]) -> list[str]:
        variables = "".join(f"DECLARE @{name} bit = '{variable(name)}';\n" for name in problems.overrides)
        check_rows = in_function(problems.function, [variables + _refuse(problems.rows)])
        # Only the rows are checked again, because writers can add some until the build locks the table.
        return [_refuse(problems.table), *check_rows, *add_key, *check_rows]

    def is_not_overridden(self, override: str) -> str:
        return f"@{override} = 0"

    def value_as_text(self, value: Value) -> str:
        if value.kind in BINARY_KINDS:
            return f"CONVERT(nvarchar(max), {value.sql}, 1)"
        # CONCAT and UNION reject columns with different collations.
        return f"{value.sql} COLLATE DATABASE_DEFAULT" if value.kind in (Kind.STRING, Kind.ASCII) else value.sql


def _refuse(query: str) -> str:
    return _REFUSE.format(limit=MAX_PROBLEMS, query=indented(query))
