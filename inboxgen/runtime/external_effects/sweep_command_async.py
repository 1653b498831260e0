"""The `sweep` command."""

from argparse import ArgumentParser, Namespace

from ..cli.command_async import SessionCommand
from ..sessions.factories_async import Factory
from ..support.command_results import CommandResult, UsageError
from .sweep_async import DEFAULT_LIMIT, Sweeper

_MAX_LIMIT = 2**31 - 1  # it is bound as an INTEGER


class Sweep(SessionCommand[Factory]):
    """Runs one sweep."""

    name = "sweep"
    help = "park or fail messages whose lease has expired"
    description = (
        "Park or fail the messages whose lease expired and that were not redelivered."
    )

    def __init__(self, sweeper: Sweeper) -> None:
        self._sweeper = sweeper

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add --limit."""
        parser.add_argument(
            "--limit",
            type=int,
            default=DEFAULT_LIMIT,
            metavar="MESSAGES",
            help="the maximum number of messages to update (default: %(default)s)",
        )

    async def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Run a sweep and report the counts."""
        if not 0 <= options.limit <= _MAX_LIMIT:
            raise UsageError(
                f"--limit must be from 0 to {_MAX_LIMIT}, got {options.limit}"
            )
        counts = await self._sweeper.sweep(sessions, options.limit)
        text = ", ".join(f"{count:,} {name}" for name, count in counts.items())
        return CommandResult(counts, text)
