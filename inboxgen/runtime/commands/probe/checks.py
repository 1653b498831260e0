"""A query that checks a database, and the description of the rows that it returns."""

import re
from typing import NamedTuple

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

    def for_tenant(self, schema: str) -> "Check":
        """Return this check for the inbox in `schema`."""
        texts = (self.query, self.fix, self.only_if)
        return Check(self.name, *(text.replace(TENANT, schema) for text in texts))

    def describe(self, row: Row) -> tuple[str, str]:
        """Return a sentence that describes a row, and the fix with the row's values."""
        values = {"{" + str(index) + "}": str(value) for index, value in enumerate(row)}
        values["{row}"] = ": ".join(values.values())

        def fill(template: str) -> str:
            return re.sub(
                r"\{\w+\}", lambda match: values.get(match[0], match[0]), template
            )

        return fill(DESCRIPTIONS.get(self.name, "{0}")), fill(self.fix)
