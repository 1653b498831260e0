"""The arguments of the command `outbox`."""

from argparse import ArgumentParser, ArgumentTypeError, Namespace
from uuid import UUID

from ...cli.advice import advised
from ...cli.times import parse_age
from ...support.command_results import UsageError


def add_outbox_arguments(parser: ArgumentParser) -> None:
    """Add the arguments."""
    parser.add_argument(
        "action", choices=("status", "drop"), metavar="ACTION", help="status or drop"
    )
    parser.add_argument(
        "id",
        nargs="?",
        type=UUID,
        metavar="ID",
        help="a message's id; `status` lists those that fail",
    )
    parser.add_argument(
        "--max-age",
        type=parse_age,
        default="5m",
        metavar="AGE",
        help="status: the longest wait to tolerate (default: %(default)s)",
    )
    parser.add_argument(
        "--prometheus",
        action="store_true",
        help="status: print gauges in the Prometheus text format, and ignore --max-age",
    )
    parser.add_argument(
        "--body",
        action="store_true",
        help="drop ID: also print the key, headers and body, which may contain secrets",
    )
    parser.add_argument(
        "--older-than",
        type=parse_age,
        metavar="AGE",
        help="drop: select all rows of at least this age, even unsent ones",
    )
    parser.add_argument(
        "--destination",
        action="append",
        type=_filter_text,
        metavar="NAME",
        help="drop: select the failing rows of this destination (repeatable)",
    )
    parser.add_argument(
        "--error",
        action="append",
        type=_filter_text,
        metavar="TEXT",
        help="drop: select the failing rows whose error contains TEXT (repeatable)",
    )
    parser.add_argument(
        "--dry-run",
        action="store_true",
        help="drop: print what would happen, and change nothing",
    )
    parser.add_argument(
        "--yes", action="store_true", help="drop: confirm a deletion by filter"
    )


def check_outbox_arguments(options: Namespace) -> None:
    """Raise UsageError if the arguments do not suit the action."""
    has_id = options.id is not None
    filters = {
        "--older-than": options.older_than,
        "--destination": options.destination,
        "--error": options.error,
    }
    flags = [flag for flag, value in filters.items() if value is not None]
    if options.action == "status" and (has_id or flags):
        raise UsageError(f"`status` takes neither an ID nor {', '.join(filters)}")
    if has_id and flags:
        raise UsageError(f"pass either an ID or {flags[0]}, not both")
    if options.action == "drop" and not (has_id or flags):
        raise UsageError(
            "`drop` needs an ID, or a filter such as --error. "
            f"{advised('outbox status')} lists failing messages."
        )
    if options.dry_run and options.action != "drop":
        raise UsageError("--dry-run is an option of `drop`")
    if options.prometheus and options.action != "status":
        raise UsageError("--prometheus is an option of `status`")
    if options.body and not has_id:
        raise UsageError("--body is an option of `drop ID`")


def _filter_text(text: str) -> str:
    # An unset shell variable must not select every failing row.
    if not text.strip() or not text.isprintable():
        raise ArgumentTypeError(
            f"{text!r} is blank or unprintable. Copy the text from `outbox status`."
        )
    return text
