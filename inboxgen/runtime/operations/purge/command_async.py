"""The `purge` command."""

import re
from argparse import ArgumentParser, ArgumentTypeError, Namespace

from ...cli.command_async import SessionCommand
from ...cli.output import show_progress
from ...sessions.factories_async import Factory
from ...support.command_results import CommandResult, UsageError
from ...support.queries import SECONDS_PER_DAY
from .purger import Purger
from .transactions_async import run_purge

_DELETES_PER_SECOND = 10_000  # An estimate for a small server.
_SECONDS_PER_UNIT = {"s": 1, "min": 60, "h": 3600, "d": SECONDS_PER_DAY}


class Purge(SessionCommand[Factory]):
    """Purges an inbox. `description` explains the rules that its spec has."""

    name = "purge"
    help = "delete expired markers"

    def __init__(self, purger: Purger, *, description: str | None) -> None:
        self.description = description
        self._purger = purger

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's options."""
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help="count the expired markers without deleting them",
        )
        parser.add_argument(
            "--limit",
            type=int,
            metavar="ROWS",
            help="delete at most this many markers (default: no limit)",
        )
        parser.add_argument(
            "--consumer",
            action="append",
            default=[],
            metavar="NAME",
            help="also purge this consumer, which is not in the spec (repeatable)",
        )
        parser.add_argument(
            "--plan",
            type=_parse_rate,
            metavar="RATE",
            help="delete nothing; estimate the table size and daily purge time at a "
            "rate of new markers such as 200/s (units: s, min, h, d)",
        )

    def uses_url(self, options: Namespace) -> bool:
        """Ignore the URL for --plan, which does not connect."""
        return options.plan is None and super().uses_url(options)

    async def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Purge the inbox, and show the progress on a terminal."""
        if options.plan is not None:
            return self._estimate(options.plan)
        if options.limit is not None and options.limit < 0:
            raise UsageError(f"--limit must be 0 or more, got {options.limit}")
        purged = await run_purge(
            self._purger,
            sessions,
            dry_run=options.dry_run,
            limit=options.limit,
            on_batch=lambda total: show_progress(f"{total.rows:,} markers"),
            other_consumers=options.consumer,
        )
        show_progress("")
        if options.dry_run:
            size = f"about {purged.bytes / 1e6:,.0f} MB"
            text = f"{purged.rows:,} markers would be deleted: {size}"
            return CommandResult(purged._asdict(), text)
        return CommandResult({"rows": purged.rows}, f"{purged.rows:,} markers deleted")

    def _estimate(self, markers_per_second: float) -> CommandResult:
        """Estimate the size of the table and the duration of a daily purge."""
        rows = round(markers_per_second * self._purger.retention.seconds)
        daily_rows = round(markers_per_second * SECONDS_PER_DAY)
        data = {
            "rows": rows,
            "bytes": rows * self._purger.bytes_per_row,
            "nightly_rows": daily_rows,
            "nightly_seconds": daily_rows // _DELETES_PER_SECOND,
        }
        size = f"about {data['bytes'] / 1e9:,.1f} GB"
        duration = f"about {daily_rows / _DELETES_PER_SECOND / 60:,.0f} minutes"
        return CommandResult(
            data,
            f"The table will hold {rows:,} markers, {size} in total.\n"
            f"A daily purge will delete {daily_rows:,} in {duration}.",
        )


def _parse_rate(text: str) -> float:
    """Convert a rate such as 5000/h to markers per second."""
    match = re.fullmatch(r"(?P<count>\d+)/(?P<unit>s|min|h|d)", text)
    if not match:
        raise ArgumentTypeError(
            f"{text!r} is not a valid rate. Use a form such as 200/s or 5000/h."
        )
    return int(match["count"]) / _SECONDS_PER_UNIT[match["unit"]]
