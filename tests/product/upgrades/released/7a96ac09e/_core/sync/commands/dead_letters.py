# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit.
"""The `dead-letters` command."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from functools import partial
from typing import Generic, TypeVar

import sqlalchemy as sa

from ...commands.letters.replay_checks import all_stored, dead_or_alerting
from ...commands.letters.replays import ReplayOptions
from ...commands.letters.views import NONE_FOUND, LetterViews, check_raw_arguments
from ...commands.results import CommandResult, UsageError
from ...definition import Key
from ...letters.shared_bodies import release_bodies
from ...queries import read_clock
from ..maintenance import in_transaction
from ..sessions import Factory
from .command import SessionCommand
from .replay import Replayer

_S = TypeVar("_S", bound=Factory)
_K = TypeVar("_K", bound=Key)
_T = TypeVar("_T")

_ACTIONS = ("list", "show", "replay", "drop", "check")
_MAX_ID = 2**63 - 1


class DeadLettersCommand(SessionCommand[_S], Generic[_S, _K]):
    """Manages failed messages. With `is_webhook`, none of them may ever be resent."""

    name = "dead-letters"
    help = "list, show, replay, drop or check failed messages"
    description = """\
Inspect, replay or delete failed messages.

list          list failed messages; the broker no longer delivers the "dead" ones
show ID...    show their details, and with --body their headers and body
replay ID...  run their consumer, unless they have been processed since
drop ID...    delete them without processing them
check         exit with status 1 if more than --max need review
"""

    def __init__(self, replayer: Replayer[_S, _K], *, is_webhook: bool = False) -> None:
        self._replayer = replayer
        self._letters = replayer.letters
        self._messages = replayer.messages
        self._views = LetterViews(replayer.messages)
        self._is_webhook = is_webhook

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's arguments."""
        parser.add_argument(
            "action",
            choices=_ACTIONS,
            metavar="ACTION",
            help=f"one of {', '.join(_ACTIONS)}",
        )
        parser.add_argument(
            "ids", nargs="*", type=int, metavar="ID", help="an id printed by `list`"
        )
        _add_show_arguments(parser)
        self._add_replay_arguments(parser)
        parser.add_argument(
            "--max",
            type=int,
            default=0,
            metavar="N",
            help="check: the number of dead letters to tolerate (default: %(default)s)",
        )

    def _add_replay_arguments(self, parser: ArgumentParser) -> None:
        selected = (
            "stored messages"
            if self._is_webhook
            else "messages that are dead or need review"
        )
        flags = {"--all": f"select all {selected}"}
        if self._letters.fingerprints:
            flags["--accept-payload"] = (
                "process a message whose key was used with different content"
            )
        if self._replayer.claims:
            flags["--not-done"] = "retry a parked message whose effect did not happen"
        if self._replayer.retention is not None:
            flags["--yes"] = "process a message that is older than the retention period"
        for flag, meaning in flags.items():
            parser.add_argument(flag, action="store_true", help=f"replay: {meaning}")
        parser.set_defaults(accept_payload=False, not_done=False, yes=False)

    def run(self, sessions: _S, options: Namespace) -> CommandResult:
        """Validate the arguments and run the action."""
        options.ids = list(dict.fromkeys(options.ids))
        _check_arguments(options)
        view: Callable[[sa.Connection], CommandResult]
        match options.action:
            case "replay":
                return self._replay(sessions, options)
            case "drop":
                return self._drop(sessions, options.ids)
            case "show" if options.raw:
                view = partial(self._views.show_raw, ids=options.ids)
            case "show":
                view = partial(self._views.show, options=options)
            case "check":
                view = partial(self._views.check, tolerated=options.max)
            case _:
                view = self._views.list_all
        return self._in_transaction(sessions, view)

    def _replay(self, sessions: _S, options: Namespace) -> CommandResult:
        not_done_at = (
            self._in_transaction(sessions, read_clock) if options.not_done else None
        )
        allowed = ReplayOptions(
            options.all, options.accept_payload, options.yes, not_done_at
        )
        ids: Sequence[int] = options.ids
        if options.all:
            statuses = self._in_transaction(sessions, self._messages.find)
            ids = (
                all_stored(statuses) if self._is_webhook else dead_or_alerting(statuses)
            )
        results = {
            letter_id: self._replayer.replay(sessions, letter_id, allowed)
            for letter_id in ids
        }
        self._release_bodies(sessions)
        texts = {letter_id: result.text for letter_id, result in results.items()}
        lines = [f"{letter_id}: {text}" for letter_id, text in texts.items()]
        succeeded = all(result.succeeded for result in results.values())
        return CommandResult(texts, "\n".join(lines) or NONE_FOUND, succeeded)

    def _drop(self, sessions: _S, ids: Sequence[int]) -> CommandResult:
        dropped = self._in_transaction(sessions, partial(self._delete, ids=ids))
        self._release_bodies(sessions)
        found_all = len(dropped) == len(ids)
        return CommandResult({"dropped": dropped}, f"{len(dropped)} dropped", found_all)

    def _delete(self, connection: sa.Connection, ids: Sequence[int]) -> list[int]:
        """Delete dead letters, and return the ids of those that existed."""
        rows = self._messages.letters.select(connection, ["id"], ids)
        found_ids: list[int] = [row["id"] for row in rows]
        if self._replayer.claims:
            self._replayer.claims.complete(connection, self._messages, found_ids)
        is_found = self._letters.column.id.in_(found_ids)
        connection.execute(sa.delete(self._letters.table).where(is_found))
        return found_ids

    def _release_bodies(self, sessions: _S) -> None:
        self._in_transaction(sessions, partial(release_bodies, letters=self._letters))

    def _in_transaction(self, sessions: _S, work: Callable[[sa.Connection], _T]) -> _T:
        return in_transaction(self._letters.inbox, sessions, work)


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


def _check_arguments(options: Namespace) -> None:
    action = options.action
    if options.ids and options.all:
        raise UsageError("pass either IDs or --all, not both")
    needs_ids = action in ("show", "drop") or (action == "replay" and not options.all)
    if needs_ids and not options.ids:
        raise UsageError(f"`{action}` needs an ID. Run `dead-letters list` to find it.")
    if options.raw and action != "show":
        raise UsageError("--raw is an option of `show`")
    if options.max < 0:
        raise UsageError(f"--max must be 0 or more, got {options.max}")
    for letter_id in options.ids:
        if not 0 <= letter_id <= _MAX_ID:
            raise UsageError(f"an ID must be from 0 to {_MAX_ID}, got {letter_id}")
    if options.raw:
        check_raw_arguments(options)
