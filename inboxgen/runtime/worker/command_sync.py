# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The command `run`, which keeps the worker going until a signal arrives."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Generator, Iterable
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from logging import WARNING, Logger
from time import monotonic
from typing import TypeVar

from ..claims.classifier import Classifier
from ..cli.command_sync import SessionCommand
from ..deliveries.decisions import Unavailable, Unusable
from ..deliveries.dispatcher_sync import Dispatcher
from ..engines.setup import EngineSetup
from ..operations.probe.execution import Checks
from ..operations.probe.marker_table_sync import check_marker_table
from ..sessions.factories_sync import Factory
from ..support.command_results import CommandError, CommandResult
from . import flavor_sync as tasks
from .arguments import (
    RunArguments,
    check_options,
    require_broker_url,
    total_concurrency,
)
from .engine import WorkerEngineSetup
from .health_files import HealthFiles
from .logs import configure_logging, forward_client_errors
from .split_password import hide_split_password
from .startup_sync import Startup

_Sessions = TypeVar("_Sessions", bound=Factory)
# supervise(), with the worker and a broker's receiver as its first arguments.
Serve = Callable[..., Generator[bool, None, None]]
_RECONNECT_SECONDS = 1
_STARTUP_SECONDS = 30  # how long to start again if a broker is being replaced


@dataclass(frozen=True, kw_only=True)
class Run(SessionCommand[_Sessions]):
    """Runs the consumers on the messages of a broker."""

    name = "run"
    help = "receive messages, and call the handlers"
    description = """\
Receive messages and call the handlers, until SIGTERM or SIGINT.

On shutdown, in-flight messages get --grace seconds to finish. To scale beyond
one process, run the command several times, on one host or on many.
"""

    log: Logger
    classifier: Classifier
    arguments: RunArguments
    dispatcher: Dispatcher
    check_wiring: Callable[[_Sessions, Iterable[str]], None]
    checks: Checks
    # Takes RunArguments.broker_options. Raises ImportError without the broker's client.
    import_serve: Callable[..., Serve]

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add the arguments that this inbox's broker supports."""
        self.arguments.add_to(parser)

    def runs_handlers(self, options: Namespace) -> bool:
        """Return True, because that is the worker's purpose."""
        return True

    def engine_setup(self, options: Namespace) -> EngineSetup:
        """Size the pool for all handlers that can run at the same time."""
        return WorkerEngineSetup(total_concurrency(options))

    def run(self, sessions: _Sessions, options: Namespace) -> CommandResult:
        """Consume messages until a signal arrives."""
        client = self.arguments.client
        try:
            serve = self.import_serve(**self.arguments.broker_options(options))
        except ImportError as error:
            raise client.not_installed(error) from None
        if client.has_broker:
            require_broker_url(options)
        elif options.until_empty:
            serve = partial(serve, until_empty=True)
        check_options(options)
        consumers = [consumer for consumer, _ in options.subscriptions]
        with closing(Startup(self.classifier, options, self.log)) as startup:
            if startup.repeat(partial(self.check_wiring, sessions, consumers)):
                # The check imports the application, which may set up logging itself.
                self._set_up_logging(options)
                check_marker_table(self.checks, sessions, self.log)
                self._serve_until_signal(serve, sessions, options, startup)
        return CommandResult({"stopped": True}, "stopped")

    def _set_up_logging(self, options: Namespace) -> None:
        configure_logging(self.log)
        if options.no_delivery_log:
            self.dispatcher.processed_log.setLevel(WARNING)
        forward_client_errors(self.arguments.client.loggers, options.broker, self.log)

    def _serve_until_signal(
        self, serve: Serve, sessions: Factory, options: Namespace, startup: Startup
    ) -> None:
        files = HealthFiles(options)
        stop = startup.stop_on_signal()
        self._serve_until(stop, serve, sessions, options, startup, files)

    def _serve_until(
        self,
        stop: tasks.Event,
        serve: Serve,
        sessions: Factory,
        options: Namespace,
        startup: Startup,
        files: HealthFiles,
        on_started: Callable[[], None] = lambda: None,
    ) -> None:
        has_started = False
        startup_ends = monotonic() + _STARTUP_SECONDS
        while not stop.is_set():
            files.report_alive()  # no loop runs until all have connected
            reports = serve(
                options.broker,
                options.subscriptions * options.concurrency,
                partial(
                    self.dispatcher.handle_all, sessions, backfill=options.backfill
                ),
                stop,
                options.grace,
                options.declare,
                prefetch=options.prefetch,
                stall_seconds=options.stall_timeout,
                sessions=sessions,
                has_recorded_end=partial(self.dispatcher.has_recorded_end, sessions),
                on_alive=files.report_alive,
            )
            try:
                with closing(reports):
                    for is_healthy in reports:
                        if not has_started:
                            has_started = True
                            startup.complete()
                            on_started()
                        if is_healthy:
                            files.report_healthy()
            except Unusable as error:
                if not has_started and startup.waits_for(error):
                    startup.pause_after(error)
                    continue
                # At startup, the cause is probably a setting. Later, it is an outage.
                may_pass = isinstance(error, Unavailable) and monotonic() < startup_ends
                if not has_started and not may_pass:
                    raise CommandError(
                        hide_split_password(error, options.broker)
                    ) from None
                self.log.error("%s; trying again", error)
                tasks.wait(stop, _RECONNECT_SECONDS)
