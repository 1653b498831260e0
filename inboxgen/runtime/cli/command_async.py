"""The kind of command that opens its own sessions. See also command.py."""

from abc import ABC, abstractmethod
from argparse import Namespace
from typing import Generic, TypeVar

from ..support.command_results import CommandResult
from .command import Command

_Sessions_contra = TypeVar("_Sessions_contra", contravariant=True)


class SessionCommand(Command, ABC, Generic[_Sessions_contra]):
    """A command that runs several transactions, or a handler."""

    @abstractmethod
    async def run(
        self, sessions: _Sessions_contra, options: Namespace
    ) -> CommandResult:
        """Run the command with a session factory of the inbox's database."""
