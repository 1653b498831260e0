"""Adoption on MySQL and MariaDB. Claims would not fail without the key, so a refusal must never be recorded."""

from collections.abc import Sequence

from inboxgen.dialects.adoption import BINARY_KINDS, Problems, Value
from inboxgen.dialects.fragments import variable
from inboxgen.dialects.layout import indented
from inboxgen.dialects.mysql.catalog import Catalog
from inboxgen.dialects.mysql.choice import NOTHING, choose, with_branches
from inboxgen.dialects.steps import in_function
from inboxgen.model import Inbox, Kind

# A variable is empty if its check passed. It stays NULL if the query fails, and becomes NULL if the client reconnects.
_RESET = "SET @table_problem = NULL, @row_problem = NULL"
_PASSED = "CONCAT(@table_problem, @row_problem) <=> ''"
_END_TRANSACTION = """\
-- READ ONLY keeps a client that continues after an error from
-- recording the revision. It applies from the next transaction.
COMMIT"""


class Adoption(Catalog):
    """Checks an existing table, and keeps the result in user variables."""

    def checked_adoption(self, inbox: Inbox, problems: Problems, add_key: Sequence[str]) -> list[str]:
        overrides = [f"SET @{name} = {variable(name)}" for name in problems.overrides]
        refusals = (*_refuse("@table_problem", problems.table), *_refuse("@row_problem", problems.rows))
        check = in_function(problems.function, (*overrides, _RESET, *refusals))
        is_adopted = f"{_PASSED}\nAND {self._has_key(inbox, inbox.dedup)}"
        return [
            *check,
            *(with_branches([(f"NOT ({_PASSED})", NOTHING)], statement) for statement in add_key),
            *check,
            choose([(is_adopted, NOTHING)], "SET SESSION TRANSACTION READ ONLY"),
            _END_TRANSACTION,
        ]

    def is_not_overridden(self, override: str) -> str:
        return f"@{override} IS NOT TRUE"

    def value_as_text(self, value: Value) -> str:
        return f"HEX({value.sql})" if value.kind in (*BINARY_KINDS, Kind.UUID) else value.sql


def _refuse(name: str, query: str) -> list[str]:
    """Return the statements that store the first problem in the variable `name`, and fail if there is one.

    SET would lock the rows that it reads, unlike SELECT ... INTO. SIGNAL cannot be conditional, but the error for an
    invalid setting shows 200 characters of the value, which is never parsed as SQL.
    """
    return [
        f"SELECT COALESCE((\n{indented(query)}\n    LIMIT 1\n), '') INTO {name}",
        "-- Fails with the problem as an invalid value, or changes nothing.\n"
        f"SET sql_notes = COALESCE(NULLIF({name}, ''), IF(@@sql_notes, 'ON', 'OFF'))",
    ]
