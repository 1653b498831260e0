"""The `dead-letters` command."""

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from typing import Generic, TypeVar

import sqlalchemy as sa

from ...application.wiring_async import Wiring
from ...cli.command_async import SessionCommand
from ...cli.output import print_note
from ...consume.own_work_async import in_transaction
from ...inbox.definition import Key
from ...operations.status.state import HoldingRequest
from ...sessions.factories_async import Factory
from ...support.command_results import CommandResult
from ...support.queries import read_clock
from ..shared_bodies import release_bodies
from ..writes_async import write_with_retries
from .arguments import add_letter_arguments, check_letter_arguments
from .dropping import Dropper
from .ending_requests import end_requests
from .replay_async import Replayer
from .replay_report import ReplayReport
from .replay_selection import select_for_replay
from .replays import ReplayOptions
from .signals import deferring_signals
from .summary import summarize
from .views import LetterViews, describe_backlogs

_S = TypeVar("_S", bound=Factory)
_K = TypeVar("_K", bound=Key)
_T = TypeVar("_T")


class DeadLettersCommand(SessionCommand[_S], Generic[_S, _K]):
    """Manages failed messages. With `is_webhook`, none of them may ever be resent."""

    name = "dead-letters"
    help = "list, show, replay, drop or check failed messages"
    description = """\
Inspect, replay or delete failed messages.

summary       count failed messages by consumer and error
list          list failed messages; the broker no longer delivers the "dead" ones
show ID...    show their details, and with --body their headers and body
replay ID...  run their consumer, unless they have been processed since
drop ID...    delete them without processing them
drop FILTER   delete the dead ones that match; needs --yes
check         exit with status 1 if more than --max need review
"""

    def __init__(
        self, replayer: Replayer[_S, _K], wiring: Wiring, *, is_webhook: bool = False
    ) -> None:
        self._replayer = replayer
        self._wiring = wiring
        self._letters = replayer.letters
        self._messages = replayer.messages
        self._views = LetterViews(replayer.messages)
        self._is_webhook = is_webhook

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the command's arguments."""
        # `replay` prints its results as it runs, while --json redirects `sys.stdout`.
        parser.set_defaults(stdout=sys.stdout)
        add_letter_arguments(
            parser,
            is_webhook=self._is_webhook,
            has_fingerprints=bool(self._letters.fingerprints),
            has_claims=self._replayer.claims is not None,
            has_retention=self._replayer.retention is not None,
            has_former_keys=bool(self._letters.keys.former_columns),
        )

    def runs_handlers(self, options: Namespace) -> bool:
        """Return whether this is a replay. Its dry run must predict a rejection too."""
        return bool(options.action == "replay")

    async def run(self, sessions: _S, options: Namespace) -> CommandResult:
        """Validate the arguments and run the action."""
        options.ids = list(dict.fromkeys(options.ids))
        check_letter_arguments(options)
        view: Callable[[sa.Connection], CommandResult]
        match options.action:
            case "replay":
                return await self._replay(sessions, options)
            case "drop":
                return await self._drop(sessions, options)
            case "summary":
                view = partial(summarize, messages=self._messages, options=options)
            case "show" if options.raw:
                view = partial(self._views.show_raw, ids=options.ids)
            case "show":
                view = partial(self._views.show, options=options)
            case "check":
                view = partial(self._views.check, tolerated=options.max)
            case _:
                view = partial(self._views.list_matching, options=options)
        return await self._in_transaction(sessions, view)

    async def _replay(self, sessions: _S, options: Namespace) -> CommandResult:
        with deferring_signals() as stop:
            allowed = await self._replay_options(sessions, options)
            select = partial(
                select_for_replay,
                messages=self._messages,
                options=options,
                is_webhook=self._is_webhook,
            )
            ids, consumers = await self._in_transaction(sessions, select)
            await self._import_handlers(consumers)
            find = partial(self._messages.holding_requests, ids=ids)
            requests = await self._in_transaction(sessions, find)
            report = ReplayReport(len(ids), options)
            with closing(report):
                for letter_id in ids:
                    if stop.signal_number is not None:
                        break
                    result = await self._replayer.replay(
                        sessions, letter_id, allowed, report
                    )
                    report.add(letter_id, result)
                    if result.succeeded and not options.dry_run:
                        await self._end_requests(sessions, requests.get(letter_id))
            if not options.dry_run:
                await self._release_bodies(sessions)
        if options.all:
            read = partial(describe_backlogs, messages=self._messages, options=options)
            for line in await self._in_transaction(sessions, read):
                print_note(line)
        return CommandResult(None, "", ok=report.failed == 0, is_printed=True)

    async def _end_requests(
        self, sessions: _S, requests: Sequence[HoldingRequest] | None
    ) -> None:
        if requests:
            end = partial(end_requests, letters=self._letters, requests=requests)
            await write_with_retries(self._letters.inbox, sessions, end)

    async def _replay_options(self, sessions: _S, options: Namespace) -> ReplayOptions:
        not_done_at = None
        if options.not_done:
            not_done_at = await self._in_transaction(sessions, read_clock)
        return ReplayOptions(
            all=options.all,
            accept_payload=options.accept_payload,
            yes=options.yes,
            ignore_tenant=options.ignore_tenant,
            not_done_at=not_done_at,
            dry_run=options.dry_run,
            ignore_former_key=options.ignore_former_key,
        )

    async def _import_handlers(self, stored_names: set[str]) -> None:
        """Stop at an unusable handler, whose error would replace every stored one."""
        names = {self._letters.inbox.name_in_spec(name) for name in stored_names}
        await self._wiring.import_handlers(sorted(names & self._wiring.handlers.keys()))

    async def _drop(self, sessions: _S, options: Namespace) -> CommandResult:
        dropper = Dropper(self._messages, self._replayer.claims, self._replayer.decoder)
        drop = partial(dropper.drop, options=options)
        result = await write_with_retries(self._letters.inbox, sessions, drop)
        if not options.dry_run:
            await self._release_bodies(sessions)
        return result

    async def _release_bodies(self, sessions: _S) -> None:
        await self._in_transaction(
            sessions, partial(release_bodies, letters=self._letters)
        )

    async def _in_transaction(
        self, sessions: _S, work: Callable[[sa.Connection], _T]
    ) -> _T:
        return await in_transaction(self._letters.inbox, sessions, work)
