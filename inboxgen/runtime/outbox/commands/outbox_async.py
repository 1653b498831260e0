"""The `outbox` command."""

from argparse import ArgumentParser, Namespace
from functools import partial

from ...cli.command_async import SessionCommand
from ...cli.output import print_note, show_progress
from ...consume.own_work_async import in_transaction
from ...sessions.factories_async import Factory
from ...support.command_results import CommandError, CommandResult, metrics_result
from ..definition import Outbox
from .arguments import add_outbox_arguments, check_outbox_arguments
from .backlog import outbox_gauges, report_backlog
from .dropping import SelectedRows, drop_message, report_count

# An attempt can fail after the broker has stored the message.
_MAY_BE_SENT = (
    "warning: a dropped message may still have reached the broker. If you publish it "
    "again, pass its id as `message_id`, or its consumers can apply it twice."
)


class OutboxCommand(SessionCommand[Factory]):
    """Shows or deletes the messages that wait in an outbox."""

    name = "outbox"
    help = "show the outbox's backlog, or drop messages"
    description = """\
Inspect or delete the messages that wait in the outbox.

status                 show each destination's backlog, and the first errors;
                       exit with status 1 if a message is older than --max-age
drop ID                delete a message without sending it
drop --error TEXT      delete failing messages by error, by --destination, or both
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
        if options.action == "drop" and options.id is None:
            return await self._drop_by_filter(sessions, options)
        if options.prometheus:
            read_gauges = partial(outbox_gauges, outbox=self._outbox)
            gauges = await in_transaction(self._inbox, sessions, read_gauges)
            return metrics_result(gauges.rows, gauges.text)
        if options.action == "drop":
            work = partial(
                drop_message,
                outbox=self._outbox,
                message_id=options.id,
                with_body=options.body,
                dry_run=options.dry_run,
            )
        else:
            work = partial(
                report_backlog,
                table=self._outbox.table,
                max_age_seconds=options.max_age,
            )
        result = await in_transaction(self._inbox, sessions, work)
        if options.action == "drop" and result.ok and not options.dry_run:
            print_note(_MAY_BE_SENT)
        return result

    async def _drop_by_filter(
        self, sessions: Factory, options: Namespace
    ) -> CommandResult:
        find = partial(SelectedRows, outbox=self._outbox, options=options)
        rows = await in_transaction(self._inbox, sessions, find)
        if options.yes and not options.dry_run:
            return await self._delete(sessions, rows)
        count = await in_transaction(self._inbox, sessions, rows.count)
        if options.dry_run:
            return report_count(count, dry_run=True)
        if not rows.only_failing:
            raise CommandError(
                f"this would delete {count:,} rows. --older-than is for Debezium "
                "users: with a relay, the rows are unsent messages, which would be "
                "lost. Pass --yes to delete them."
            )
        if count:
            raise CommandError(
                f"{count:,} would be dropped, and not sent again.\n"
                "Nothing was changed. Pass --yes to drop them."
            )
        return report_count(0, dry_run=False)

    async def _delete(self, sessions: Factory, rows: SelectedRows) -> CommandResult:
        total = 0
        while deleted := await in_transaction(self._inbox, sessions, rows.delete_batch):
            total += deleted
            show_progress(f"{total:,} rows")
        show_progress("")
        if total and rows.only_failing:
            print_note(_MAY_BE_SENT)
        return report_count(total, dry_run=False)
