"""The `unfinished` command."""

from argparse import ArgumentParser, Namespace
from dataclasses import dataclass

from sqlalchemy import Connection

from ...cli.advice import advised
from ...cli.command import TransactionCommand
from ...cli.consumers import ConsumerNames
from ...cli.output import table
from ...support.command_results import CommandResult, UsageError
from ...support.shell import join
from .keys import KeyArguments
from .messages import Messages
from .state import FINISHED_STATES, Status, first_seen

_DEFAULT_LIMIT = 100


@dataclass
class Unfinished(TransactionCommand):
    """Lists the claims and dead letters whose messages have not been applied."""

    messages: Messages
    consumers: ConsumerNames
    key: KeyArguments

    name = "unfinished"
    help = "list unfinished and parked messages, with an exit code for alerting"
    description = """\
List the messages that were received but not applied, alerts first.

A message alerts if it needs manual review: it is parked, failed, dead, a mismatch or
unverified, it keeps being retried, or it has been unfinished for over an hour. The exit
code is 1 if more than --max messages alert.
"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's options."""
        parser.add_argument(
            "--consumer",
            type=self.consumers.stored_name,
            help="report on this consumer only",
        )
        parser.add_argument(
            "--max",
            type=int,
            default=0,
            metavar="N",
            help="the number of alerts to tolerate (default: %(default)s)",
        )
        parser.add_argument(
            "--limit",
            type=int,
            default=_DEFAULT_LIMIT,
            metavar="N",
            help="the number of messages to print; all are counted "
            "(default: %(default)s)",
        )

    def check_arguments(self, options: Namespace) -> None:
        """Reject a negative number."""
        for flag, value in (("--max", options.max), ("--limit", options.limit)):
            if value < 0:
                raise UsageError(f"{flag} must be 0 or more, got {value}")

    def run(self, connection: Connection, options: Namespace) -> CommandResult:
        """List the messages, and count the alerts."""
        found = self.messages.find(connection, consumer=options.consumer)
        if not found:
            self.consumers.check(options.consumer)
        statuses = [status for status in found if status.state not in FINISHED_STATES]
        statuses.sort(
            key=lambda status: (
                not status.alerts,
                first_seen(status.marker, status.letter) or status.now,
            )
        )
        alerts = sum(status.alerts for status in statuses)
        shown = self.messages.with_requests(connection, statuses[: options.limit])
        backlogs = self.messages.backlogs(connection)
        if options.consumer:
            backlogs = backlogs.of([options.consumer])

        lines = [table([self._as_row(status) for status in shown])] if shown else []
        lines.append(f"{len(statuses):,} unfinished, {alerts:,} to review.")
        if len(shown) < len(statuses):
            lines.append("Raise --limit to list them all.")
        if alerts:
            lines.append(f"Run {advised('why KEY')} for a message's next step.")
        lines += backlogs.describe()
        data = {
            "total": len(statuses),
            "alerts": alerts,
            "max": options.max,
            **backlogs.as_json(),
            "messages": [self._as_json(status) for status in shown],
        }
        is_healthy = alerts <= options.max and not backlogs.late
        return CommandResult(data, "\n".join(lines), ok=is_healthy)

    def _as_row(self, status: Status) -> dict[str, object]:
        key = join(self.key.format(status.key).values()) if status.key else None
        row: dict[str, object] = {
            "consumer": status.consumer,
            "key": key,
            "status": status.state,
            "alert": "yes" if status.alerts else "no",
            "since": first_seen(status.marker, status.letter),
        }
        if self.messages.has_letters:
            row["dead_letter"] = str(status.letter.id) if status.letter else None
        return row

    def _as_json(self, status: Status) -> dict[str, object]:
        return {
            "key": self.key.format(status.key) if status.key else None,
            "alert": status.alerts,
            **self.messages.summarize(status.consumer, [status]),
        }
