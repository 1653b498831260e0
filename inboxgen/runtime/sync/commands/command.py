# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The kind of command that opens its own sessions. See also commands/command.py."""

from abc import ABC, abstractmethod
from argparse import Namespace
from typing import Generic, TypeVar

from ...commands.command import Command
from ...support.command_results import CommandResult

_Sessions_contra = TypeVar("_Sessions_contra", contravariant=True)


class SessionCommand(Command, ABC, Generic[_Sessions_contra]):
    """A command that runs several transactions, or a handler."""

    @abstractmethod
    def run(self, sessions: _Sessions_contra, options: Namespace) -> CommandResult:
        """Run the command with a session factory of the inbox's database."""
