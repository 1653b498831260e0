"""The `outbox` command."""

from argparse import ArgumentParser, Namespace
from functools import partial

from ...commands.outbox.arguments import add_outbox_arguments, check_outbox_arguments
from ...commands.outbox.backlog import outbox_gauges, report_backlog
from ...commands.outbox.dropping import OldRows, drop_message
from ...commands.output import show_progress
from ...commands.results import CommandError, CommandResult
from ...outbox.definition import Outbox
from ..maintenance import in_transaction
from ..sessions import Factory
from .command import SessionCommand


class OutboxCommand(SessionCommand[Factory]):
    """Shows or deletes the messages that wait in an outbox."""

    name = "outbox"
    help = "show the outbox's backlog, or drop messages"
    description = """\
Inspect or delete the messages that wait in the outbox.

status                 show each destination's backlog, and the first errors;
                       exit with status 1 if a message is older than --max-age
drop ID                delete a message without sending it
drop --older-than AGE  for Debezium users, who run no relay: delete old rows
"""

    def __init__(self, outbox: Outbox) -> None:
        self._outbox = outbox
        self._inbox = outbox.inbox

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's arguments."""
        add_outbox_arguments(parser)

    async def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Validate the arguments and run the action."""
        check_outbox_arguments(options)
        if options.older_than is not None:
            return await self._drop_old_rows(sessions, options)
        if options.prometheus:
            read_gauges = partial(outbox_gauges, outbox=self._outbox)
            gauges = await in_transaction(self._inbox, sessions, read_gauges)
            return CommandResult(gauges.rows, gauges.text)
        if options.action == "drop":
            work = partial(
                drop_message,
                outbox=self._outbox,
                message_id=options.id,
                with_body=options.body,
            )
        else:
            work = partial(
                report_backlog,
                table=self._outbox.table,
                max_age_seconds=options.max_age,
            )
        return await in_transaction(self._inbox, sessions, work)

    async def _drop_old_rows(
        self, sessions: Factory, options: Namespace
    ) -> CommandResult:
        find = partial(OldRows, outbox=self._outbox, seconds=options.older_than)
        rows = await in_transaction(self._inbox, sessions, find)
        if not options.yes:
            count = await in_transaction(self._inbox, sessions, rows.count)
            raise CommandError(
                f"this would delete {count:,} rows. --older-than is for Debezium "
                "users: with a relay, the rows are unsent messages, which would be "
                "lost. Pass --yes to delete them."
            )
        total = 0
        while deleted := await in_transaction(self._inbox, sessions, rows.delete_batch):
            total += deleted
            show_progress(f"{total:,} rows")
        show_progress("")
        return CommandResult({"dropped": total}, f"{total:,} dropped")
