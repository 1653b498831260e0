"""How a database refuses a step, and how its command-line client runs a migration."""

from abc import ABC, abstractmethod
from collections.abc import Sequence

from inboxgen.dialects.steps import Check, Steps


class Script(ABC):
    """Builds the statements of a migration, and the SQL file that holds them."""

    @property
    @abstractmethod
    def script_usage(self) -> str:
        """The sentence that tells an operator how to run a SQL file."""

    @abstractmethod
    def guarded(self, checks: Sequence[Check], statements: Sequence[str]) -> list[str]:
        """Return `statements` in a form that fails instead, if one of the checks finds a row."""

    @abstractmethod
    def script_paragraphs(self, steps: Steps) -> list[str]:
        """Return the text of a SQL file: the statements with their terminators, transactions and settings."""


def terminated(statements: Sequence[str]) -> list[str]:
    """Add a semicolon to each statement."""
    return [f"{statement};" for statement in statements]
