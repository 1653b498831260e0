"""The `why` command."""

from argparse import ArgumentParser, Namespace
from collections.abc import Collection
from dataclasses import KW_ONLY, dataclass

from sqlalchemy import Connection

from ...cli.command import TransactionCommand
from ...cli.consumers import ConsumerNames
from ...support.command_results import CommandResult
from .keys import KeyArguments
from .messages import Messages
from .state import State, Status


@dataclass
class Why(TransactionCommand):
    """Describes the state of one message for each consumer."""

    messages: Messages
    consumers: ConsumerNames
    key: KeyArguments
    _: KW_ONLY
    natural: Collection[str] = ()  # The consumers that write no markers, by spec name.
    retention: str | None = None  # The retention period, in the spec's notation.

    name = "why"
    help = "show whether a message was applied, and what happens next"
    description = """\
Show whether each consumer has applied a message, and what happens next.

The exit code is 0 if every consumer has applied it, and 1 otherwise. If your consumers
receive different messages, select one with --consumer.
"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the message key and --consumer."""
        self.key.add_to(parser)
        parser.add_argument(
            "--consumer",
            type=self.consumers.stored_name,
            help="report on this consumer only",
        )

    def check_arguments(self, options: Namespace) -> None:
        """Reject an invalid key."""
        self.key.parse(options)

    def run(self, connection: Connection, options: Namespace) -> CommandResult:
        """Look up the message, and describe its state for each consumer."""
        selected: str | None = options.consumer
        found = self.messages.find(
            connection, key=self.key.parse(options), consumer=selected
        )
        if not found:
            self.consumers.check(selected)
        by_consumer: dict[str, list[Status]] = {
            stored_name: []
            for name, stored_name in self.consumers.stored.items()
            if name not in self.natural and selected in (None, stored_name)
        }
        for status in found:  # It can also belong to a consumer of another release.
            by_consumer.setdefault(status.consumer, []).append(status)

        summaries: list[dict[str, object]] = []
        lines: list[str] = []
        for name, statuses in by_consumer.items():
            summaries.append(self.messages.summarize(name, statuses))
            lines += self.messages.describe_all(name, statuses)
        for name in self.natural:
            if selected in (None, self.consumers.stored_name(name)):
                lines.append(f"{name}: stores no markers, and processes every delivery")
        if self.retention and not all(by_consumer.values()):
            lines.append(
                f"Markers are purged after {self.retention}, "
                "so an older message may have been applied."
            )
        all_applied = all(summary["status"] is State.APPLIED for summary in summaries)
        return CommandResult(summaries, "\n".join(lines), ok=all_applied)
