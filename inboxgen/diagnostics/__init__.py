"""Diagnostics about a spec or a repository, and the exceptions that carry them."""

from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True, order=True)
class Location:
    """A source location, relative to the spec's directory. Lines and columns start at 1; 0 means the whole file."""

    path: str
    line: int = 0
    column: int = 0

    def __str__(self) -> str:
        return f"{self.path}:{self.line}:{self.column}" if self.line else self.path


@dataclass(frozen=True, slots=True)
class Footer:
    """Help that several diagnostics share. Text ends with it once, and the other formats add `advice` to each fix."""

    model: str
    advice: str


@dataclass(frozen=True, slots=True, order=True)
class Diagnostic:
    """A diagnostic: `what` is wrong, `why` it matters, and how to `fix` it.

    `code` is stable and documented by `inboxgen explain CODE`. `source` is the line at `location`, without its line
    ending. Text reports show it with a caret under `location.column`. `is_doubtful` lowers an error to a warning.
    """

    location: Location
    code: str
    what: str
    why: str = ""
    fix: str = ""
    source: str = ""
    footer: Footer | None = field(default=None, compare=False)
    is_doubtful: bool = False

    @property
    def severity(self) -> str:
        """The severity for the code's first letter: S is stale, U unknown, W a warning, and the rest are errors."""
        if self.is_doubtful:
            return "warning"
        return {"S": "stale", "U": "unknown", "W": "warning"}.get(self.code[:1], "error")


@dataclass(frozen=True, slots=True)
class Notice:
    """A warning that goes to stderr and changes no exit code. `location` only places its GitHub annotation."""

    location: Location
    message: str

    @classmethod
    def from_diagnostic(cls, diagnostic: Diagnostic) -> Notice:
        """Lower a diagnostic to a warning."""
        location = diagnostic.location
        return cls(location, f"{location}: {diagnostic.what} ({diagnostic.code})\n  fix: {diagnostic.fix}")


class DiagnosticError(Exception):
    """An error with one or more diagnostics, which the command line prints and maps to an exit code."""

    def __init__(self, diagnostics: Iterable[Diagnostic]) -> None:
        self.diagnostics = tuple(sorted(set(diagnostics)))
        super().__init__(
            "; ".join(f"{diagnostic.location}: {diagnostic.code}: {diagnostic.what}" for diagnostic in self.diagnostics)
        )


class SpecError(DiagnosticError):
    """The spec is invalid or missing (exit code 2)."""


class RepositoryError(DiagnosticError):
    """The state of the repository makes writing unsafe (exit code 3)."""
