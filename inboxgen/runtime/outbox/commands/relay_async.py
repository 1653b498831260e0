"""The command `relay`, which keeps the outbox's relay going until a signal arrives."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from contextlib import aclosing
from dataclasses import dataclass
from functools import partial

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from ...cli.command_async import SessionCommand
from ...cli.flavor_async import as_engine
from ...consume.own_work_async import in_transaction
from ...deliveries.decisions import Unusable
from ...engines.setup import EngineSetup
from ...sessions.factories_async import Factory, engine_of
from ...support.command_results import CommandError, CommandResult, UsageError
from ...support.text import describe
from ...worker import flavor_async as tasks
from ...worker.arguments import touch_file
from ...worker.engine import WorkerEngineSetup
from ...worker.health import Health
from ...worker.logs import configure_logging, forward_client_errors
from ...worker.split_password import hide_split_password
from ...worker.startup_async import Startup
from ..definition import Outbox
from ..publisher_async import Publisher
from ..relay_async import POLL_SECONDS, Relay
from .relay_arguments import RelayArguments

_REPORT_SECONDS = 0.25


@dataclass(frozen=True, kw_only=True)
class RelayCommand(SessionCommand[Factory]):
    """Runs one relay."""

    name = "relay"
    help = "send the outbox's messages"
    description = """\
Send the outbox's messages until SIGTERM or SIGINT.

A message is retried until it is confirmed, and then deleted. You can run the
command several times: more relays add availability, but not throughput.
"""

    outbox: Outbox
    arguments: RelayArguments
    # Takes the broker's URL. Raises ImportError without the broker's client.
    new_publisher: Callable[[str | None], Publisher]
    # With `telemetry`, takes a destination, an outcome and a number of messages.
    count: Callable[[str, str, int], None] | None = None

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments that this outbox's broker supports."""
        self.arguments.add_to(parser, POLL_SECONDS)

    def engine_setup(self, options: Namespace) -> EngineSetup:
        """Use a worker's timeouts, and one connection."""
        return WorkerEngineSetup(1)

    async def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Send messages until a signal arrives."""
        inbox = self.outbox.inbox
        self.arguments.check(options)
        check_table = partial(in_transaction, inbox, sessions, self.check_table)
        async with aclosing(Startup(inbox.classifier, options, inbox.log)) as startup:
            if await startup.repeat(check_table):
                await self._load_and_relay(sessions, options, startup)
        return CommandResult({"stopped": True}, "stopped")

    async def _load_and_relay(
        self, sessions: Factory, options: Namespace, startup: Startup
    ) -> None:
        inbox = self.outbox.inbox
        engine = as_engine(await engine_of(inbox, sessions))
        try:
            # This can import the application, which may set up logging itself.
            publisher = self.load_publisher(options.broker)
            configure_logging(inbox.log)
            if client := self.arguments.client:
                forward_client_errors(client.loggers, options.broker or "", inbox.log)
            await self._relay_until_signal(publisher, engine, options, startup)
        except Unusable as error:
            raise CommandError(hide_split_password(error, options.broker)) from None

    def check_table(self, connection: sa.Connection) -> None:
        """Raise the database's error if the table or a privilege is missing.

        A relay that cannot delete would send the same messages forever.
        """
        table = self.outbox.table
        connection.execute(sa.select(table).where(sa.false()))
        connection.execute(sa.update(table).where(sa.false()).values(error=sa.null()))
        connection.execute(sa.delete(table).where(sa.false()))

    def load_publisher(self, url: str | None) -> Publisher:
        """Return an unconnected publisher. Raise UsageError if its import fails."""
        try:
            return self.new_publisher(url)
        except Exception as error:
            client = self.arguments.client
            if client is None:  # The import has run the application's code.
                raise UsageError(
                    f"cannot import sender.py: {describe(error)}"
                ) from None
            if isinstance(error, ImportError):
                raise client.not_installed(error) from None
            raise

    async def _relay_until_signal(
        self,
        publisher: Publisher,
        engine: AsyncEngine,
        options: Namespace,
        startup: Startup,
    ) -> None:
        stop = startup.stop_on_signal()
        health = Health(self.name, options.stall_timeout, self.outbox.inbox.log)
        await self.relay_until(stop, publisher, engine, options, startup, health)

    async def relay_until(
        self,
        stop: tasks.Event,
        publisher: Publisher,
        engine: AsyncEngine,
        options: Namespace,
        startup: Startup,
        health: Health,
        *,
        outside_pool: bool = False,
    ) -> None:
        """Run the relay concurrently, so that a hanging call cannot block shutdown.

        If the relay fails, this sets `stop` and raises the error.
        """
        log = self.outbox.inbox.log
        relay = Relay(
            self.outbox,
            publisher,
            stop=stop,
            poll_seconds=options.poll,
            count=self.count,
            outside_pool=outside_pool,
        )
        errors: list[Exception] = []

        async def run_relay() -> None:
            try:
                if not await startup.repeat(partial(_connect, publisher, health)):
                    return
                await startup.complete()
                log.info("relay: sending from %s", self.outbox.table.fullname)
                await relay.run(engine, health)
            except Exception as error:
                errors.append(error)

        task = tasks.start(run_relay)
        try:
            while tasks.is_running(task) and not stop.is_set():
                if health.is_alive:
                    touch_file("--liveness-file", options.liveness_file)
                if health.check():
                    touch_file("--health-file", options.health_file)
                await tasks.wait(stop, _REPORT_SECONDS)
            if errors:
                raise errors[0]
            if not stop.is_set():
                raise Unusable("the relay ended early, for example by SystemExit")
        finally:
            stop.set()
            await tasks.finish([task], options.grace)


async def _connect(publisher: Publisher, health: Health) -> None:
    """Connect, or raise Unusable. At startup, the cause is probably a setting."""
    health.record_activity()
    try:
        await publisher.open()
    except Exception as error:
        await publisher.close()
        if isinstance(error, Unusable):
            raise
        raise Unusable(f"cannot start the relay: {describe(error)}") from None
