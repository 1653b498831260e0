"""Collects and reports what the checks have found."""

from collections.abc import Iterable
from typing import NamedTuple

from ...cli.output import driver_message
from ...support.command_results import CommandResult
from .checks import Check, Row
from .texts import CONSEQUENCES, ESSENTIAL, WARNINGS


class Problem(NamedTuple):
    """A failed check. The field names are keys of the JSON output."""

    fault: str  # The name of the check.
    found: str  # What the check found, in a sentence.
    why: str  # The consequence.
    mend: str  # The fix, if one is known.

    def __str__(self) -> str:
        """Format the problem on one line."""
        parts = (f"{self.fault}: {self.found}", self.why, self.mend)
        return ". ".join(part for part in parts if part)


class Findings:
    """The problems that one run of `probe` has found, and the checks it has skipped."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self.skipped: dict[str, str] = {}  # The reason, by the name of the check.
        self.claim: str | None = None  # How the claim is sent, if there is a choice.

    @property
    def is_standby(self) -> bool:
        """Whether the server has turned out to be read-only."""
        return any(problem.fault == "standby" for problem in self.problems)

    def add(self, name: str, found: str, fix: str = "") -> None:
        """Add a problem, unless another check has found the same."""
        problem = Problem(name, found, CONSEQUENCES[name], fix)
        if problem not in self.problems:
            self.problems.append(problem)

    def add_rows(self, rows: Iterable[tuple[Check, Row]]) -> None:
        """Add rows, each with the check that has returned it."""
        for check, row in rows:
            if row[0] is None:
                self.skipped[check.name] = "insufficient privileges"
            else:
                self.add(check.name, *check.describe(row))

    def add_error(self, check: Check, error: Exception) -> None:
        """Add the database error that a check has raised."""
        if check.name == "rights":  # This check fails by raising an error.
            self.add_rows([(check, (driver_message(error),))])
        else:
            self.skipped[check.name] = driver_message(error)

    def report(self) -> CommandResult:
        """Format the results."""
        errors = [problem for problem in self.problems if problem.fault not in WARNINGS]
        warnings = [problem for problem in self.problems if problem.fault in WARNINGS]
        lines = [str(problem) for problem in errors]
        lines += [f"warning: {warning}" for warning in warnings]
        for name, reason in self.skipped.items():
            lines.append(f"unknown: could not check {name}: {reason}")
        if errors:
            status = "unhealthy"
        elif self.skipped:
            status = "unknown"
            lines.append("the other checks passed")
        else:
            status = "healthy"
            lines.append("no problems found")
        data = {
            "status": status,
            "findings": [problem._asdict() for problem in errors],
            "warnings": [warning._asdict() for warning in warnings],
            "unseen": self.skipped,
        }
        if self.claim:
            lines.append(f"claim: {self.claim}")
            data["claim"] = self.claim
        ok = not errors and self.skipped.keys().isdisjoint(ESSENTIAL)
        return CommandResult(data, "\n".join(lines), ok=ok)
