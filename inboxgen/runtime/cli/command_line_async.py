"""Parses the arguments of `python -m <package>`, and runs one of its commands."""

import sys
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout
from functools import partial
from typing import Any

from sqlalchemy import Engine, exc

from ..claims.errors import AtomicityError
from ..consume.own_work_async import in_transaction
from ..sessions.flavor_async import run_to_end
from ..support.command_results import (
    EXIT_INTERRUPTED,
    EXIT_OK,
    EXIT_UNHEALTHY,
    INTERRUPTED,
    CommandError,
    CommandResult,
    UsageError,
)
from ..support.dialects import dialect_name
from .advice import targeting
from .command import OfflineCommand, TransactionCommand
from .command_async import SessionCommand
from .connector_async import Connector
from .disabled import explain_disabled
from .output import escape_unencodable_output, print_note, print_result
from .parser import Parser, mask_arguments

_EXIT_CODES = (
    "Exit codes: 0 success, 1 problem found, 2 usage error, 3 failed or rejected."
)

_Command = OfflineCommand | TransactionCommand | SessionCommand[Any]


class _Options(Namespace):
    def __repr__(self) -> str:
        """Omit the URLs, because error trackers report local variables."""
        return "<options>"


class CommandLine:
    """The command line of one inbox.

    Args:
        package: The import path of the generated package.
        connector: Connects the commands to the database.
        commands: The commands that the spec enables, in the order of `--help`.
        disabled: The names of the other commands, each with the fix.
    """

    def __init__(
        self,
        package: str,
        connector: Connector,
        *,
        commands: Sequence[_Command],
        disabled: Mapping[str, str] | None = None,
    ) -> None:
        self.commands = {command.name: command for command in commands}
        self.disabled = disabled or {}
        self.connector = connector
        self._package = package

    def main(self) -> int:
        """Run the command in `sys.argv`, and return its exit code."""
        escape_unencodable_output()
        if len(sys.argv) > 1 and sys.argv[1] in self.disabled:
            return explain_disabled(self._package, self.disabled)
        options = _Options(**vars(self._parse_arguments()))
        command = self.commands[options.command]
        try:
            with (
                targeting(self.connector.target(options)),
                # What the application's code prints must not become part of the JSON.
                redirect_stdout(sys.stderr if options.json else sys.stdout),
            ):
                result = run_to_end(
                    partial(self.run, command, options),
                    partial(self._engine_of, command, options),
                )
        except KeyboardInterrupt:
            self._print_error(INTERRUPTED)
            return EXIT_INTERRUPTED
        except CommandError as error:
            self._print_error(str(error))
            return error.code
        print_result(result, as_json=options.json)
        return EXIT_OK if result.ok else EXIT_UNHEALTHY

    def parser(self) -> ArgumentParser:
        """Return the parser for all commands."""
        parser = Parser(
            prog=f"python -m {self._package}",
            description=f"Inspect and maintain the {self.connector.inbox.name} inbox.",
            epilog=f"{self.connector.usage}\n{_EXIT_CODES}",
            formatter_class=RawDescriptionHelpFormatter,
        )
        common_options = self.connector.common_options()
        parsers = parser.add_subparsers(
            dest="command", metavar="COMMAND", required=True
        )
        for command in self.commands.values():
            command_parser = parsers.add_parser(
                command.name,
                help=command.help,
                description=command.description,
                parents=[] if isinstance(command, OfflineCommand) else [common_options],
                formatter_class=RawDescriptionHelpFormatter,
            )
            command.add_arguments(command_parser)
        return parser

    async def run(self, command: _Command, options: Namespace) -> CommandResult:
        """Run a command, and convert database errors to one-line messages."""
        if isinstance(command, OfflineCommand):
            return command.run(options)
        sessions, engine = await self.connector.connect(command, options)
        try:
            if isinstance(command, SessionCommand):
                return await command.run(sessions, options)
            command.check_arguments(options)
            work = partial(command.run, options=options)
            return await in_transaction(self.connector.inbox, sessions, work)
        except exc.UnboundExecutionError:
            raise UsageError(
                "no database URL: pass --url or set DATABASE_URL. To use your "
                "application's session factory, pass --sessions MODULE:NAME."
            ) from None
        except Exception as error:
            if isinstance(error, AtomicityError) and error.misconfigured:
                raise UsageError(str(error)) from None
            text = (
                self.connector.explain(error, dialect_name(engine.dialect))
                if engine
                else None
            )
            if text is None:
                raise
            raise CommandError(text) from None
        finally:
            if engine is not None:
                await engine.dispose()

    async def _engine_of(self, command: _Command, options: Namespace) -> Engine | None:
        if isinstance(command, OfflineCommand):
            return None
        _, engine = await self.connector.connect(command, options)
        return None if engine is None else engine.sync_engine

    def _parse_arguments(self) -> Namespace:
        """Parse `sys.argv`, allowing options between the positional arguments."""
        parser = self.parser()
        options, unrecognized = parser.parse_known_args()
        if not unrecognized:
            return options
        command = self.commands[options.command]
        if sys.argv[1] != command.name or isinstance(command, OfflineCommand):
            return parser.parse_args()  # This reports them, and exits.
        # An option ends a list of positional arguments, as in `replay 16 --yes 17`.
        # Only a parser without subcommands can continue the list.
        command_parser = Parser(
            prog=f"{parser.prog} {command.name}",
            parents=[self.connector.common_options()],
        )
        command_parser.set_defaults(command=command.name)
        command.add_arguments(command_parser)
        return command_parser.parse_intermixed_args(sys.argv[2:])

    def _print_error(self, message: str) -> None:
        print_note(f"{self._package}: {mask_arguments(message)}")
