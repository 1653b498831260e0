"""Reports the progress and the result of the `seed` command."""

import sys
import time
from argparse import Namespace

from ...cli.advice import advised
from ...cli.output import is_terminal, show_progress
from .seeder import Seeded

_LOG_INTERVAL_SECONDS = 10


class Progress:
    """Reports the number of rows read, which is also the value for `--skip`."""

    def __init__(self, skipped: int) -> None:
        self._skipped = skipped
        self._logged_at = time.monotonic()
        self.rows = skipped

    def update(self, total: Seeded) -> None:
        """Update the line on a terminal, or occasionally add one to a log."""
        self.rows = self._skipped + total.rows
        line = f"{self.rows} rows read"
        if is_terminal(sys.stderr):
            show_progress(line)
        elif time.monotonic() - self._logged_at >= _LOG_INTERVAL_SECONDS:
            print(line, file=sys.stderr)
            self._logged_at = time.monotonic()


def summarize(total: Seeded, options: Namespace) -> str:
    """Describe the rows that were copied and left out, and what to do next."""
    outcome = (
        f"{total.missing:,} missing" if options.verify else f"{total.copied:,} copied"
    )
    lines = [
        f"{total.rows:,} rows read: {outcome}, {total.present:,} already in the inbox",
        f"left out: {total.unprocessed:,} unprocessed, "
        f"{total.invalid_key:,} with an invalid key, "
        f"{total.unknown_consumer:,} with an unknown consumer",
        *(f"  {example}" for example in total.examples),
    ]
    if total.examples:
        lines.append(
            "These rows have no marker. Correct `seed.key`, `seed.consumer` or "
            "`stored_as`, or exclude the rows in `seed.processed`."
        )
    if total.undated:
        lines.append(f"{total.undated:,} rows without a usable time count as recent.")
    if total.missing or options.skip:
        seed = advised("seed")
        lines.append(f"Stop the old consumers, then run {seed} from the beginning.")
    return "\n".join(lines)
