"""The `seed` command."""

import sys
from argparse import ArgumentParser, Namespace

from sqlalchemy.exc import DBAPIError

from ...claims.classifier import Fault
from ...cli.command_async import SessionCommand
from ...cli.output import driver_message, show_progress
from ...sessions.factories_async import Factory
from ...support.command_results import CommandError, CommandResult, UsageError
from .report import Progress, summarize
from .seeder import PAGE_SIZE, Seeder
from .transactions_async import run_seed


class Seed(SessionCommand[Factory]):
    """Seeds an inbox, or verifies that no marker is missing."""

    name = "seed"
    help = "copy the processed messages of an existing table"

    def __init__(self, seeder: Seeder, *, description: str | None) -> None:
        self.description = description
        self._seeder = seeder

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's options."""
        parser.add_argument(
            "--verify",
            action="store_true",
            help="write nothing; exit with 1 if a processed row has no marker",
        )
        parser.add_argument(
            "--skip",
            type=int,
            default=0,
            metavar="ROWS",
            help="resume an interrupted run after this many rows; not for the last run",
        )
        parser.add_argument(
            "--page-size",
            type=int,
            default=PAGE_SIZE,
            metavar="ROWS",
            help="rows per transaction (default: %(default)s)",
        )

    async def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Seed or verify the inbox, and report the rows that were left out."""
        progress = Progress(options.skip)
        is_finished = False
        try:
            total = await run_seed(
                self._seeder,
                sessions,
                verify=options.verify,
                skip=options.skip,
                page_size=options.page_size,
                on_page=progress.update,
            )
            is_finished = True
        except ValueError as error:
            raise UsageError(str(error)) from None
        except DBAPIError as error:
            fault = self._seeder.inbox.classifier.diagnose(error)
            if fault not in (Fault.UNDEPLOYED, Fault.OTHER):
                raise
            raise CommandError(
                f"{driver_message(error)}. Check `seed` in the spec, and that the "
                "migrations have run. The database user needs SELECT on all rows of "
                "the source table, and SELECT and INSERT on the inbox."
            ) from None
        finally:
            show_progress("")
            if not is_finished and progress.rows > options.skip and not options.verify:
                print(f"To resume, pass --skip {progress.rows}", file=sys.stderr)
        return CommandResult(
            total._asdict(), summarize(total, options), total.is_complete
        )
