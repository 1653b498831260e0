"""Prints the results of `dead-letters replay` as they happen, and then the totals."""

import json
from argparse import Namespace
from collections import Counter
from typing import TextIO

from ...cli.advice import advised
from ...cli.output import is_terminal, print_note, show_progress, write_now
from .replays import ReplayResult
from .views import describe_empty


class ReplayReport:
    """The output of one command. Only the results go to standard output."""

    def __init__(self, selected: int, options: Namespace) -> None:
        self.failed = 0
        self._finished = 0
        self._resolved = 0
        self._rejected = 0  # included in `failed`
        self._output: TextIO | None = options.stdout
        self._selected = selected
        self._as_json: bool = options.json
        self._dry_run: bool = options.dry_run
        self._empty_text = describe_empty(options)
        self._locations: Counter[str] = Counter()
        self._out_of_order: set[str] = set()
        self._advises_publishing = False

    def add(self, letter_id: int, result: ReplayResult) -> None:
        """Print and count the result of one dead letter."""
        self._set_progress("")
        if self._as_json:
            separator = "," if self._finished else "{"
            write_now(
                self._output, f'{separator}\n  "{letter_id}": {json.dumps(result.text)}'
            )
        else:
            write_now(self._output, f"{letter_id}: {result.text}\n")
        self._finished += 1
        if not result.succeeded:
            self.failed += 1
        if result.was_resolved:
            self._resolved += 1
        if result.was_rejected:
            self._rejected += 1
        self._advises_publishing |= result.advises_publishing
        if result.location:
            self._locations[result.location] += 1
        self._set_progress(f"{self._extent()}, {self.failed:,} failed")

    def warn_of_order(self, consumer: str) -> None:
        """Warn once that a consumer gets a message out of order."""
        # A dry run warns at its end, where the line does not scroll out of sight.
        if consumer not in self._out_of_order and not self._dry_run:
            print_note(_order_warning(consumer))
        self._out_of_order.add(consumer)

    def warn_of_crash(self, letter_id: int) -> None:
        """Name a dead letter before it runs, because a crash would print no result."""
        print_note(
            f"warning: dead letter {letter_id} may crash this command, because its "
            "last attempt never finished. If it does, fix the handler or drop it."
        )

    def warn_of_former_key(self, letter_id: int) -> None:
        """Warn that the operator's consent overrides a marker under a former key."""
        print_note(
            f"warning: dead letter {letter_id}: its former key has a marker. "
            "Unless it is a new message, a replay processes it twice."
        )

    def close(self) -> None:
        """Complete the output, even if the command stopped early."""
        self._set_progress("")
        if self._as_json:
            write_now(self._output, "\n}\n" if self._finished else "{}\n")
        elif not self._selected:
            write_now(self._output, f"{self._empty_text}\n")
        if self._dry_run:
            for consumer in sorted(self._out_of_order):
                print_note(_order_warning(consumer))
        if self._advises_publishing:
            print_note(_publishing_warning())
        for location, count in self._locations.most_common():
            print_note(f"{count:,} failed at {location}")
        print_note(self._totals())

    def _totals(self) -> str:
        succeeded = self._finished - self._resolved - self.failed
        resolved = f"{self._resolved:,} already resolved, " if self._resolved else ""
        if self._dry_run:
            counts = f"{succeeded:,} can be replayed, {resolved}{self.failed:,} cannot"
            return f"Dry run: checked {self._extent()}: {counts}."
        rejected = f"{self._rejected:,} rejected, " if self._rejected else ""
        failed = self.failed - self._rejected
        counts = f"{succeeded:,} succeeded, {resolved}{rejected}{failed:,} failed"
        return f"Replayed {self._extent()}: {counts}."

    def _extent(self) -> str:
        return f"{self._finished:,} of {self._selected:,} dead letters"

    def _set_progress(self, line: str) -> None:
        # It would overwrite the last row of JSON, whose line still awaits its comma.
        if not (self._as_json and is_terminal(self._output)):
            show_progress(line)


def _order_warning(consumer: str) -> str:
    return (
        f"warning: {consumer}: a replay is out of order, so it can undo later messages "
        "or bring back deleted data. This consumer has no `ignore_older` to prevent it."
    )


def _publishing_warning() -> str:
    why = advised("why KEY")
    # Dropping the dead letter closes its claim, which would discard a waiting copy.
    return f"""\
warning: if you publish a message again, every consumer receives it.
- Publish it only once, even if it has several dead letters.
- Keep its message id, unless its line above asks for a new one.
- A consumer that has applied it does so again if it has no marker, or if the copy has a
  new id or is keyed by its offset. Then send the copy only to the consumer that failed,
  or apply the effect by hand.
- Drop the dead letter only after {why} shows that the copy was applied."""
