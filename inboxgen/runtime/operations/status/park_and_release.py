"""The `park` and `release` commands, which change a claim on behalf of an operator."""

from abc import abstractmethod
from argparse import ArgumentParser, Namespace
from dataclasses import dataclass

from sqlalchemy import Connection

from ...cli.command import TransactionCommand
from ...cli.consumers import ConsumerNames
from ...support.command_results import CommandResult
from ...support.queries import read_clock
from .claims import Claims, NewState
from .keys import KeyArguments
from .messages import Messages


@dataclass
class _ChangeClaim(TransactionCommand):
    """A command that sets the state of one claim."""

    claims: Claims
    messages: Messages
    consumers: ConsumerNames
    key: KeyArguments

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the message key, --consumer and --reason."""
        self.key.add_to(parser)
        external = list(self.claims.policies)
        default = external[0] if len(external) == 1 else None
        parser.add_argument(
            "--consumer",
            type=self.consumers.stored_name,
            default=default,
            required=default is None,
            help="the message's consumer"
            + (" (default: %(default)s)" if default else ""),
        )
        parser.add_argument(
            "--reason",
            required=True,
            help="a note to store in the marker, shown by `why`",
        )

    def run(self, connection: Connection, options: Namespace) -> CommandResult:
        """Change the state of the message's claim, and report what happens next."""
        consumer: str = options.consumer
        key = self.key.parse(options)
        state = self._new_state(options)
        now = read_clock(connection)
        changed = self.claims.resolve(
            connection, consumer, key, state, now, options.reason
        )
        statuses = self.messages.find(connection, key=key, consumer=consumer)
        if not statuses:
            self.consumers.check(consumer)
        lines = self.messages.describe_all(consumer, statuses)
        if not any(status.marker for status in statuses):
            lines.insert(0, "Nothing was changed: the message has no marker.")
        elif not changed:
            lines.insert(0, "Nothing was changed, because of the message's state:")
        data = {**self.messages.summarize(consumer, statuses), "changed": changed}
        return CommandResult(data, "\n".join(lines), ok=changed)

    @abstractmethod
    def _new_state(self, options: Namespace) -> NewState:
        """Return the state to set."""


class Park(_ChangeClaim):
    """Parks a claim."""

    name = "park"
    help = "hold a message for manual review"
    description = """\
Hold a message for manual review. It is not retried until you `release` it.

A message that has no marker, is done or is being processed is left unchanged.
"""

    def _new_state(self, options: Namespace) -> NewState:
        return "parked"


class Release(_ChangeClaim):
    """Releases a claim, or completes it."""

    name = "release"
    help = "allow a parked message to be retried, or mark it as done"
    description = """\
Resolve an unfinished message, once you know whether its effect happened.

If it did, pass --done. Otherwise release the message and have it redelivered or
replayed: the handler then runs again. A message that is running is left unchanged.
"""

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments of `park`, and --done."""
        super().add_arguments(parser)
        parser.add_argument(
            "--done",
            action="store_true",
            help="record that the effect happened, so that the message is never "
            "retried",
        )

    def _new_state(self, options: Namespace) -> NewState:
        return "done" if options.done else "in progress"
