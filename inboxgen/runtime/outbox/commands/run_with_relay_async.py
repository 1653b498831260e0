"""The command `run` of an inbox whose outbox sends to the consumers' kind of broker.

The consumers and the relay share one stop event. So neither outlives the other's
failure, and their --grace periods run at the same time.
"""

from argparse import ArgumentParser, Namespace
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import TypeVar

from ...cli.flavor_async import as_engine
from ...consume.own_work_async import in_transaction
from ...deliveries.decisions import Unusable
from ...sessions.factories_async import Factory, engine_of
from ...support.command_results import CommandError
from ...worker import flavor_async as tasks
from ...worker.command_async import Run, Serve
from ...worker.health import STALL_SECONDS, Health
from ...worker.health_files import HealthFiles
from ...worker.split_password import hide_split_password
from ...worker.startup_async import Startup
from ..relay_async import POLL_SECONDS
from .relay_async import RelayCommand

_Sessions = TypeVar("_Sessions", bound=Factory)


@dataclass(frozen=True, kw_only=True)
class RunWithRelay(Run[_Sessions]):
    """Runs the consumers and, with --relay, one relay."""

    relay: RelayCommand

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the worker's arguments, and --relay."""
        super().add_arguments(parser)
        parser.add_argument(
            "--relay",
            action="store_true",
            help="also send the outbox's messages, to the same broker",
        )

    async def _serve_until_signal(
        self, serve: Serve, sessions: Factory, options: Namespace, startup: Startup
    ) -> None:
        if not options.relay:
            await super()._serve_until_signal(serve, sessions, options, startup)
            return
        inbox = self.relay.outbox.inbox
        check_table = partial(in_transaction, inbox, sessions, self.relay.check_table)
        try:
            if await startup.repeat(check_table):
                await self._serve_and_relay(serve, sessions, options, startup)
        except Unusable as error:
            raise CommandError(hide_split_password(error, options.broker)) from None

    async def _serve_and_relay(
        self, serve: Serve, sessions: Factory, options: Namespace, startup: Startup
    ) -> None:
        inbox = self.relay.outbox.inbox
        engine = as_engine(await engine_of(inbox, sessions))
        publisher = self.relay.load_publisher(options.broker)
        stop = startup.stop_on_signal()
        files = HealthFiles(options)
        running: list[tasks.Task] = []
        errors: list[Exception] = []

        async def run_relay(health: Health) -> None:
            try:
                await self.relay.relay_until(
                    stop,
                    publisher,
                    engine,
                    _relay_options(options),
                    startup,
                    health,
                    outside_pool=True,
                )
            except Exception as error:
                errors.append(error)

        def start_relay() -> None:
            # A timeout that suits slow handlers would hide a hanging relay for long.
            stall_seconds = min(options.stall_timeout, STALL_SECONDS)
            health = Health(self.relay.name, stall_seconds, inbox.log)
            files.required.append(health)
            running.append(tasks.start(partial(run_relay, health)))

        try:
            # The relay starts second, because --declare can create its destinations.
            await self._serve_until(
                stop, serve, sessions, options, startup, files, on_started=start_relay
            )
        finally:
            stop.set()
            await tasks.finish(running, inf)  # relay_until() applies --grace itself.
        if errors:
            raise errors[0]


def _relay_options(options: Namespace) -> Namespace:
    """Return options without the files, which the relay alone must not keep fresh."""
    return Namespace(
        poll=POLL_SECONDS, grace=options.grace, health_file=None, liveness_file=None
    )
