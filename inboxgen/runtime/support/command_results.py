"""How a command ends: with a result or an error, and an exit code."""

from typing import NamedTuple

EXIT_OK = 0
EXIT_UNHEALTHY = 1
EXIT_USAGE = 2
EXIT_FAILED = 3
EXIT_INTERRUPTED = 130

INTERRUPTED = "interrupted. Changes that were already committed are kept."


class CommandError(Exception):
    """An error that ends a command with a one-line message and an exit code."""

    def __init__(self, message: str, code: int = EXIT_FAILED) -> None:
        super().__init__(message)
        self.code = code


class UsageError(CommandError):
    """A missing or invalid argument."""

    def __init__(self, message: str) -> None:
        super().__init__(message, EXIT_USAGE)


class CommandResult(NamedTuple):
    """The result of a command."""

    data: object  # Printed with --json.
    text: str  # Printed without --json.
    ok: bool = True  # If false, the command exits with EXIT_UNHEALTHY.
    raw: bytes | None = None  # If set, it is written unchanged instead of `text`.
    is_printed: bool = False  # The command has written its output while it ran.


def metrics_result(data: object, text: str) -> CommandResult:
    """Return metrics as Prometheus requires them: in UTF-8, with line feeds."""
    return CommandResult(data, text, raw=f"{text}\n".encode())
