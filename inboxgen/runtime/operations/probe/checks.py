"""A query that checks a database, and the description of the rows that it returns."""

import re
from typing import NamedTuple

from ...cli.advice import with_target
from ...support.shell import quote
from .tables import FormerKey
from .texts import DESCRIPTIONS, TENANT

Row = tuple[object, ...]


class Check(NamedTuple):
    """A check of the database.

    The query returns one row per problem. A row that starts with NULL means that the
    user lacks the privilege to check. In the fix, {0} and {1} are the row's values.
    """

    name: str
    query: str
    fix: str
    only_if: str = ""  # The check applies only where this query returns a row.
    # If the query `unique_keys` finds one of these keys, a migration is the fix.
    former_keys: tuple[FormerKey, ...] = ()
    unique_keys: str = ""

    def for_tenant(self, schema: str) -> "Check":
        """Return this check for the inbox in `schema`."""
        # Generated files are the same on every system, so a command is quoted here.
        fix = self.fix.replace(f"--schema '{TENANT}'", f"--schema {quote(schema)}")
        return self._replace(
            query=self.query.replace(TENANT, schema),
            fix=fix.replace(TENANT, schema),
            only_if=self.only_if.replace(TENANT, schema),
            unique_keys=self.unique_keys.replace(TENANT, schema),
        )

    def describe(self, row: Row) -> tuple[str, str]:
        """Return a sentence that describes a row, and the fix with the row's values."""
        values = {"{" + str(index) + "}": str(value) for index, value in enumerate(row)}
        values["{row}"] = ": ".join(values.values())

        def fill(template: str) -> str:
            return re.sub(
                r"\{\w+\}", lambda match: values.get(match[0], match[0]), template
            )

        return fill(DESCRIPTIONS.get(self.name, "{0}")), fill(self._targeted_fix())

    def _targeted_fix(self) -> str:
        """Direct the package's command in the fix, if any, at the checked database."""
        before, program, rest = self.fix.partition("python -m ")
        if not program:
            return self.fix
        command, backtick, after = rest.partition("`")
        return before + with_target(program + command) + backtick + after
