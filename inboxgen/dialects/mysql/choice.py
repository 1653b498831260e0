"""Conditional statements for MySQL and MariaDB, which have no IF outside stored programs."""

from collections.abc import Sequence

from inboxgen.dialects.layout import QUOTED_WIDTH, continued_literal, indented, wrap
from inboxgen.dialects.literals import text

# A condition, and an expression for the statement to run if it holds.
Branch = tuple[str, str]

NOTHING = "'DO 0'"


class Choice(str):
    """A CASE expression that returns the statement to prepare and execute."""

    branches: tuple[Branch, ...]
    otherwise: str


def choose(branches: Sequence[Branch], otherwise: str) -> Choice:
    """Run the first branch whose condition holds, or else the statement `otherwise`."""
    choice = Choice(case(branches, text(wrap(otherwise, QUOTED_WIDTH + 8))))
    choice.branches = tuple(branches)
    choice.otherwise = otherwise
    return choice


def with_branches(branches: Sequence[Branch], statement: str) -> Choice:
    """Run the first branch whose condition holds, or else `statement`, which can have branches of its own."""
    if isinstance(statement, Choice):
        return choose([*branches, *statement.branches], statement.otherwise)
    return choose(branches, statement)


def case(branches: Sequence[Branch], otherwise: str = "") -> str:
    """Return a CASE expression. Without `otherwise`, it is NULL if no condition holds."""
    lines = [f"WHEN {condition} THEN{_on_own_lines(result)}" for condition, result in branches]
    if otherwise:
        lines.append(f"ELSE {otherwise}")
    body = indented("\n".join(lines))
    return f"CASE\n{body}\nEND"


def refusal(message: str) -> str:
    """Return a statement that fails with `message`. SIGNAL cannot be prepared, so it names an unknown column."""
    return continued_literal(f"DO `{message.replace('`', '``')}`")


def _on_own_lines(result: str) -> str:
    return f"\n{indented(result)}" if "\n" in result else f" {result}"
