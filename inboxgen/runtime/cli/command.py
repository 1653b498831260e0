"""What a command is. A subclass takes the spec's settings in its constructor.

There are three kinds, by what they need from the database. The third one,
SessionCommand, is in the folder of the code that does I/O.
"""

from abc import ABC, abstractmethod
from argparse import ArgumentParser, Namespace

from sqlalchemy import Connection

from ..engines.setup import EngineSetup
from ..support.command_results import CommandResult


class Command:
    """The interface of a command on the command line.

    Its `run` method returns a CommandResult or raises CommandError.
    """

    name: str
    help: str  # One line, for the list of commands.
    description: str | None  # The start of its own help. Line breaks are kept.

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's own arguments. By default, it has none."""

    def uses_url(self, options: Namespace) -> bool:
        """Return whether to check --url and create an engine for it."""
        return bool(options.url)

    def runs_handlers(self, options: Namespace) -> bool:
        """Return whether the command passes messages to the application's handlers."""
        return False

    def engine_setup(self, options: Namespace) -> EngineSetup:
        """Return how to set up the engine that is created for --url."""
        return EngineSetup()


class OfflineCommand(Command, ABC):
    """A command that needs no database. It has none of the common options."""

    @abstractmethod
    def run(self, options: Namespace) -> CommandResult:
        """Run the command."""


class TransactionCommand(Command, ABC):
    """A command that does all of its work in one short transaction."""

    def check_arguments(self, options: Namespace) -> None:
        """Raise UsageError for an invalid argument, before connecting."""

    @abstractmethod
    def run(self, connection: Connection, options: Namespace) -> CommandResult:
        """Run the command. The transaction is committed if it returns."""
