"""How a database reports the problems of an existing table, and refuses to adopt it.

A problem query returns one sentence for each problem, in the column `problem`.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from dataclasses import dataclass

from inboxgen.dialects.layout import message_lines
from inboxgen.model import Inbox, Kind

# A table can have any number of duplicates, so a refusal lists only the first problems.
MAX_PROBLEMS = 10
# The width of a literal that fits in a revision, where these queries are never deeply indented.
_LITERAL_WIDTH = 66
BINARY_KINDS = (Kind.BYTES, Kind.DIGEST)


@dataclass(frozen=True, slots=True)
class Value:
    """An SQL expression that is part of a sentence."""

    sql: str
    kind: Kind = Kind.STRING


@dataclass(frozen=True, slots=True)
class Problems:
    """The problem queries of an adoption.

    Attributes:
        table: Reads only the catalog, so it works whatever the table's columns are.
        rows: Names the columns, so it can run only if `table` has found nothing.
        overrides: The variables that `rows` reads.
        function: The name of the revision's function that runs the checks.
    """

    table: str
    rows: str
    overrides: tuple[str, ...]
    function: str


class AdoptsTable(ABC):
    """Builds the SQL of an adoption."""

    @abstractmethod
    def checked_adoption(self, inbox: Inbox, problems: Problems, add_key: Sequence[str]) -> list[str]:
        """Return the statements that run `add_key`, and fail with the sentences of any problem before or after it."""

    @abstractmethod
    def is_not_overridden(self, override: str) -> str:
        """Return the condition that the operator has not set `override`."""

    @abstractmethod
    def value_as_text(self, value: Value) -> str:
        """Return an expression for `value` that `concatenation` accepts."""

    def catalog_query(self, query: str) -> str:
        """Return a query that was built from `Queries` in a form that can run, once its placeholders are replaced."""
        return query

    def sentence(self, *parts: str | Value) -> str:
        """Return an expression that joins strings and values."""
        expressions = []
        for part in parts:
            if isinstance(part, Value):
                expressions.append(self.value_as_text(part))
            elif part:
                expressions += map(self.name_literal, _lines(part))
        return self.concatenation(expressions) if len(expressions) > 1 else expressions[0]

    @abstractmethod
    def name_literal(self, name: str) -> str:
        """Return a string literal that can hold any name."""

    def concatenation(self, expressions: Sequence[str]) -> str:
        """Return an expression that joins the `expressions`."""
        return f"CONCAT({', '.join(expressions)})"


def _lines(string: str) -> list[str]:
    """Split a string into parts that fit on a line, and keep the space at its end."""
    *lines, last = message_lines(string, _LITERAL_WIDTH)
    return [*lines, f"{last} " if string.endswith(" ") else last]
