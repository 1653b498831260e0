# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Connects a command to the database that its options and the spec select."""

import os
import re
from argparse import Namespace
from collections.abc import Mapping
from typing import Any

from sqlalchemy import Engine, create_engine, event, exc, make_url

from ..application.named_sessions_sync import import_sessions, session_error
from ..application.rebound_sync import Rebound
from ..claims.classifier import Fault
from ..claims.errors import AtomicityError
from ..engines.pooling import NameErrorReporter
from ..engines.setup import EngineSetup, check_database
from ..engines.urls import MALFORMED, UnusableURL, checked_url, require_sync_driver
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import (
    Factory,
    LazyFactory,
    engine_of,
    sessions_for,
    unscoped,
)
from ..sessions.flavor_sync import IS_ASYNC
from ..support.command_results import UsageError
from ..support.dialects import dialect_name
from ..support.text import with_grantee
from .command import Command
from .flavor_sync import as_engine
from .log import operations_log
from .output import driver_message
from .parser import Parser
from .tenants import select_in_each_transaction

# PostgreSQL points at a place in the statement, which means nothing on one line.
_ERROR_POSITION = re.compile(r" LINE \d+: .*? \^")
_APP_USAGE = (
    "Commands connect through the spec's `app.sessions`, unless you pass --url."
)
_URL_USAGE = (
    "Set --url or DATABASE_URL, for example to postgresql+psycopg://user@host/shop."
)


class Connector:
    """The ways in which the commands of an inbox can reach its database.

    Args:
        inbox: The inbox.
        grants: The privileges that the commands require, by SQLAlchemy's name for each
            dialect. They differ from those of the consumers.
        app_sessions: The spec's `app.sessions`, if it has that.
        per_tenant: Whether each tenant has an inbox in its own schema.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        *,
        grants: Mapping[str, str],
        app_sessions: LazyFactory[Any] | None = None,
        per_tenant: bool = False,
    ) -> None:
        self.inbox = inbox
        self.grants = grants
        self._app_sessions = app_sessions
        self._per_tenant = per_tenant
        self._name_errors = NameErrorReporter(operations_log(inbox))

    @property
    def usage(self) -> str:
        """A sentence for the help, which explains how to select the database."""
        return _APP_USAGE if self._app_sessions else _URL_USAGE

    @property
    def _default_url(self) -> str | None:
        return None if self._app_sessions else os.environ.get("DATABASE_URL")

    def common_options(self) -> Parser:
        """Return a parser with the options of every command that connects."""
        parser = Parser(add_help=False)
        default = "that of `app.sessions`" if self._app_sessions else "$DATABASE_URL"
        parser.add_argument(
            "--url",
            default=self._default_url,
            help=f"SQLAlchemy URL of the database (default: {default})",
        )
        parser.add_argument(
            "--sessions",
            metavar="MODULE:NAME",
            help="connect through your application's session factory instead of --url",
        )
        parser.add_argument(
            "--json", action="store_true", help="print the result as JSON"
        )
        if self._per_tenant:
            parser.add_argument(
                "--schema",
                help="the tenant's schema (default: the connection's default schema)",
            )
        return parser

    def target(self, options: Namespace) -> dict[str, str]:
        """Return the options that take another command to the same tables."""
        given = vars(options)
        target: dict[str, str] = {}
        if given.get("schema"):
            target["--schema"] = options.schema
        if given.get("sessions"):
            target["--sessions"] = options.sessions
        elif given.get("url") not in (None, self._default_url):
            target["--url"] = "SAME_URL"  # The URL may contain a password.
        return target

    def connect(
        self, command: Command, options: Namespace
    ) -> tuple[Factory, Engine | None]:
        """Return the session factory for a command, and its engine if it has one."""
        try:
            sessions = self._select_sessions(command, options)
            engine = self._find_engine(sessions)
        except AtomicityError as error:
            raise UsageError(str(error)) from None
        if engine is not None and dialect_name(engine.dialect) == "postgresql":
            event.listen(engine.dialect, "handle_error", self._name_errors.report)
        if self._per_tenant and options.schema and (options.sessions or engine):
            _use_schema(sessions, options.schema)
            tenant_engine = self._tenant_engine(sessions, options.schema)
            select_in_each_transaction(
                tenant_engine,
                options.schema,
                runs_handlers=command.runs_handlers(options),
            )
        return sessions, engine

    def engine_for(self, url: str, setup: EngineSetup) -> Engine:
        """Create the engine for a database URL, or raise UsageError."""
        try:
            url = checked_url(url)
            engine = create_engine(url, hide_parameters=True, **setup.options(url))
            if not IS_ASYNC:
                require_sync_driver(engine)
        except UnusableURL as error:
            raise UsageError(str(error)) from None
        except (ImportError, exc.NoSuchModuleError, exc.InvalidRequestError) as error:
            raise UsageError(
                f"cannot use the driver in the database URL: {str(error).rstrip('.')}. "
                f"Name an installed driver, as in {self._example_scheme(url)}://"
            ) from None
        except (exc.ArgumentError, ValueError):
            # Omit the error's text, which may contain the password.
            raise UsageError(MALFORMED) from None
        check_database(engine, self.grants)
        setup.configure(engine)
        return engine

    def explain(self, error: Exception, dialect: str) -> str | None:
        """Describe a database error on one line. Return None for any other error."""
        fault = self.inbox.classifier.diagnose(error)
        if fault is Fault.OTHER and not isinstance(error, exc.DBAPIError):
            return None
        message = _ERROR_POSITION.sub("", driver_message(error))
        # The classifier only recognizes the consumers' statements, so it can report a
        # missing table as OTHER here.
        may_be_undeployed = fault in (Fault.UNDEPLOYED, Fault.OTHER)
        if may_be_undeployed and not isinstance(error, exc.IntegrityError):
            message += (
                ". Check that the migrations have run and that the database user has "
                f"the required privileges. {with_grantee(self.grants[dialect])}"
            )
        return message.strip()

    def _example_scheme(self, url: str) -> str:
        """Return a URL scheme that the spec allows, for this database if it has it."""
        dialect = make_url(url).get_backend_name()
        if dialect not in self.inbox.backends:
            dialect = next(iter(self.inbox.backends))
        return f"{dialect}+{next(iter(self.inbox.backends[dialect].database.drivers))}"

    def _select_sessions(self, command: Command, options: Namespace) -> Factory:
        if options.sessions:
            return import_sessions(self.inbox, "--sessions", options.sessions)
        setup = command.engine_setup(options)
        # A missing URL is not an error yet, because not every command needs one.
        uses_url = command.uses_url(options)
        engine = self.engine_for(options.url, setup) if uses_url else None
        if self._app_sessions is None:
            return sessions_for(self.inbox, engine)
        factory = self._app_sessions.load()
        if engine:
            return Rebound(self.inbox, factory, engine)
        return factory

    def _find_engine(self, sessions: Factory) -> Engine | None:
        try:
            return as_engine(engine_of(self.inbox, sessions))
        except exc.UnboundExecutionError:
            return None
        except AtomicityError:
            raise
        except Exception as error:
            raise session_error(error) from error

    def _tenant_engine(self, sessions: Factory, schema: str) -> Engine:
        """Return the sessions' engine, unless it reaches another tenant's inbox."""
        engine = self._find_engine(sessions)
        if engine is None or _schemas_of(engine).get(None) != schema:
            raise UsageError(
                "--schema needs a session factory that reaches the inbox through its "
                "`bind`. Bind it to a single engine, or use --url."
            )
        return engine


def _use_schema(sessions: Factory, schema: str) -> None:
    """Make `schema` the default schema of the sessions' `bind`, if they have one."""
    if isinstance(sessions, Rebound):  # the engine was created for --url
        sessions.bind.engine.update_execution_options(
            schema_translate_map={None: schema}
        )
        return
    settings: dict[str, Any] = getattr(unscoped(sessions), "kw", {})
    if (engine := settings.get("bind")) is not None:
        schemas = _schemas_of(engine) | {None: schema}
        settings["bind"] = engine.execution_options(schema_translate_map=schemas)


def _schemas_of(engine: Engine) -> dict[str | None, str | None]:
    return dict(engine.get_execution_options().get("schema_translate_map") or {})
