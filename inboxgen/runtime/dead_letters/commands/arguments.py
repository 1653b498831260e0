"""The arguments of the command `dead-letters`."""

import sys
from argparse import ArgumentParser, Namespace

from ...cli.advice import advised
from ...cli.output import is_terminal
from ...cli.times import parse_time
from ...support.command_results import UsageError

_ACTIONS = ("summary", "list", "show", "replay", "drop", "check")
_FILTERS = ("consumer", "error", "since", "until", "ignored")
_MAX_ID = 2**63 - 1


def add_letter_arguments(
    parser: ArgumentParser,
    *,
    is_webhook: bool,
    has_fingerprints: bool,
    has_claims: bool,
    has_retention: bool,
    has_former_keys: bool,
) -> None:
    """Add the arguments that apply to an inbox with these features."""
    parser.add_argument(
        "action",
        choices=_ACTIONS,
        metavar="ACTION",
        help=f"one of {', '.join(_ACTIONS)}",
    )
    parser.add_argument(
        "ids", nargs="*", type=int, metavar="ID", help="an id printed by `list`"
    )
    _add_filters(parser)
    _add_show_arguments(parser)

    selected = (
        "stored messages"
        if is_webhook
        else "messages that are dead, need review or were since applied"
    )
    flags = {
        "--all": f"replay: select all {selected}; list: hide no rows on a terminal",
        "--dry-run": "replay, drop: print what would happen, and change nothing",
        "--yes": "drop: confirm a deletion by filter",
    }
    if has_retention:
        flags[
            "--yes"
        ] += "; replay: process a message that is older than the retention period"
    if has_fingerprints:
        flags["--accept-payload"] = (
            "replay: process a message whose key was used with different content"
        )
    if has_claims:
        flags["--not-done"] = (
            "replay ID: retry a parked message whose effect did not happen"
        )
    if has_former_keys:
        flags["--ignore-former-key"] = (
            "replay --all: process a message although its former key has a marker"
        )
    if is_webhook:
        flags["--ignore-tenant"] = (
            "replay: run the handler although it lacks the tenant that the route had"
        )
    for flag, meaning in flags.items():
        parser.add_argument(flag, action="store_true", help=meaning)
    parser.set_defaults(accept_payload=False, not_done=False, ignore_former_key=False)
    parser.set_defaults(ignore_tenant=False)

    parser.add_argument(
        "--max",
        type=int,
        default=0,
        metavar="N",
        help="check: the number of dead letters to tolerate (default: %(default)s)",
    )


def _add_filters(parser: ArgumentParser) -> None:
    filters = parser.add_argument_group(
        "filters for summary, list, replay --all and drop"
    )
    filters.add_argument(
        "--consumer",
        action="append",
        metavar="NAME",
        help="messages of this consumer (repeatable)",
    )
    filters.add_argument(
        "--error",
        action="append",
        metavar="CLASS",
        help="an error printed by `summary`, such as KeyError (repeatable)",
    )
    filters.add_argument(
        "--since",
        type=parse_time,
        metavar="TIME",
        help="last attempted at or after TIME, such as 2h or 2026-03-01T14:30 (UTC)",
    )
    filters.add_argument(
        "--until", type=parse_time, metavar="TIME", help="last attempted before TIME"
    )
    filters.add_argument(
        "--ignored",
        action="store_true",
        default=None,  # like the other filters
        help="drop only: dead or failing messages whose type is now ignored",
    )


def _add_show_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--body",
        action="store_true",
        help="show: include the headers and body, which may contain personal data",
    )
    parser.add_argument(
        "--raw",
        action="store_true",
        help="show: write the exact bytes of the body; with --json, the headers and "
        "the body in base64",
    )
    parser.add_argument(
        "--redact",
        action="append",
        default=[],
        metavar="FIELD",
        help="show: hide the value of this field (repeatable)",
    )


def check_letter_arguments(options: Namespace) -> None:
    """Raise UsageError if the arguments do not suit the action."""
    _check_selection(options)
    if options.dry_run and options.action not in ("replay", "drop"):
        raise UsageError("--dry-run is an option of `replay` and `drop`")
    if options.not_done and options.all:
        raise UsageError(
            "--not-done with --all would repeat effects that nobody has checked. "
            "Pass the ID of each message whose effect did not happen."
        )
    if options.max < 0:
        raise UsageError(f"--max must be 0 or more, got {options.max}")
    for letter_id in options.ids:
        if not 0 <= letter_id <= _MAX_ID:
            raise UsageError(f"an ID must be from 0 to {_MAX_ID}, got {letter_id}")
    if options.raw:
        _check_raw(options)


def given_filters(options: Namespace) -> list[str]:
    """Return the flags of the filters on the command line."""
    return [f"--{name}" for name in _FILTERS if getattr(options, name) is not None]


def _check_selection(options: Namespace) -> None:
    action = options.action
    if options.ignored and action != "drop":
        raise UsageError("--ignored is an option of `drop`")
    filters = given_filters(options)
    if filters and action in ("show", "check"):
        raise UsageError(
            f"{filters[0]} is an option of `summary`, `list`, `replay` and `drop`"
        )
    if options.ids:
        if options.all:
            raise UsageError("pass either IDs or --all, not both")
        if filters:
            raise UsageError(f"pass either IDs or {filters[0]}, not both")
        if action == "summary":
            raise UsageError("`summary` takes no ID. Use `show`.")
        return
    advice = f"Run {advised('dead-letters list')} to find the ID."
    if action == "show":
        raise UsageError(f"`show` needs an ID. {advice}")
    if action == "drop" and not filters:
        raise UsageError(f"`drop` needs an ID, or a filter such as --error. {advice}")
    if action == "replay" and not options.all:
        if filters:
            raise UsageError(f"{filters[0]} narrows what --all selects. Add --all.")
        raise UsageError(f"`replay` needs an ID or --all. {advice}")


def _check_raw(options: Namespace) -> None:
    if options.action != "show":
        raise UsageError("--raw is an option of `show`")
    if options.redact:
        raise UsageError("--raw cannot hide fields. Use --body with --redact.")
    if len(options.ids) > 1 and not options.json:
        raise UsageError("--raw writes a single body. Pass one ID, or add --json.")
    if is_terminal(sys.stdout) and not options.json:
        raise UsageError(
            "--raw output can contain terminal control codes. "
            "Redirect it, or use --body."
        )
