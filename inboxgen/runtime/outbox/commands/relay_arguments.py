"""The arguments of the command `relay`."""

from argparse import ArgumentParser, Namespace
from dataclasses import dataclass
from pathlib import Path

from ...support.command_results import UsageError
from ...worker.arguments import (
    GRACE_SECONDS,
    Client,
    add_broker_url,
    add_liveness_file,
    add_startup_wait,
    check_startup_wait,
    require_broker_url,
    require_positive,
    require_separate_files,
)
from ...worker.health import STALL_SECONDS


@dataclass(frozen=True, kw_only=True)
class RelayArguments:
    """The command line of `relay` for one outbox."""

    client: Client | None = None  # None if the user's own function sends the messages
    has_celery_app: bool = False  # which knows its broker

    def add_to(self, parser: ArgumentParser, poll_seconds: float) -> None:
        """Add the arguments, with `poll_seconds` as the default of --poll."""
        if self.has_celery_app:
            # Not $BROKER_URL, which may name the broker that the consumers read.
            parser.add_argument(
                "--broker",
                help="URL of the broker (default: that of `outbox.celery_app`)",
            )
        elif self.client:
            add_broker_url(parser)
        else:
            parser.set_defaults(broker=None)
        parser.add_argument(
            "--poll",
            type=float,
            default=poll_seconds,
            metavar="SECONDS",
            help="time between the queries of an idle relay (default: %(default)s)",
        )
        parser.add_argument(
            "--grace",
            type=float,
            default=GRACE_SECONDS,
            metavar="SECONDS",
            help="time for in-flight messages to be confirmed on shutdown "
            "(default: %(default)s)",
        )
        parser.add_argument(
            "--health-file",
            type=Path,
            metavar="FILE",
            help="touch this file every second while the relay makes progress",
        )
        add_liveness_file(parser)
        parser.add_argument(
            "--stall-timeout",
            type=float,
            default=STALL_SECONDS,
            metavar="SECONDS",
            help="the relay counts as hung if one send or poll takes longer, and "
            "postpones the stuck message (default: %(default)s)",
        )
        add_startup_wait(parser)

    def check(self, options: Namespace) -> None:
        """Raise UsageError if an argument is missing or out of range."""
        if self.client and not self.has_celery_app:
            require_broker_url(options)
        require_positive("--poll", options.poll)
        require_positive("--stall-timeout", options.stall_timeout)
        require_separate_files(options)
        check_startup_wait(options)
        if options.poll >= options.stall_timeout:
            raise UsageError(
                f"--poll must be less than --stall-timeout ({options.stall_timeout:g}),"
                f" got {options.poll:g}. Otherwise an idle relay would be unhealthy."
            )
