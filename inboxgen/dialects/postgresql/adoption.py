"""Adoption on PostgreSQL. The second check shares its transaction with the update of Alembic's version."""

from collections.abc import Sequence

from inboxgen.dialects.adoption import MAX_PROBLEMS, AdoptsTable, Problems, Value
from inboxgen.dialects.fragments import variable
from inboxgen.dialects.layout import indented
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql.blocks import block, when
from inboxgen.dialects.steps import OutsideTransaction, in_function
from inboxgen.model import Inbox


class Adoption(AdoptsTable):
    """Checks an existing table in a PL/pgSQL block, which plans a query only when it reaches it."""

    def checked_adoption(self, inbox: Inbox, problems: Problems, add_key: Sequence[str]) -> list[str]:
        lines = (
            _collect(problems.table),
            when("problems_found = ''", _collect(problems.rows)),
            when(
                "problems_found <> ''",
                f"RAISE {text(f'cannot adopt {inbox.table.name}')} USING DETAIL = problems_found;",
            ),
        )
        variables = [f"{name} boolean := {variable(name)};" for name in problems.overrides]
        check = in_function(problems.function, [block(*lines, variables=[*variables, "problems_found text;"])])
        after_build = 1 + next(number for number, sql in enumerate(add_key) if isinstance(sql, OutsideTransaction))
        return [*check, *add_key[:after_build], *check, *add_key[after_build:]]

    def is_not_overridden(self, override: str) -> str:
        return f"NOT {override}"

    def value_as_text(self, value: Value) -> str:
        return value.sql


def _collect(query: str) -> str:
    query = indented(f"{query}\nLIMIT {MAX_PROBLEMS}")
    return f"problems_found := array_to_string(ARRAY(\n{query}\n), chr(10));"
