# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""The `probe` command."""

from argparse import ArgumentParser, Namespace
from functools import partial

from sqlalchemy import Connection
from sqlalchemy.exc import DBAPIError

from ...claims.hold import hold_class
from ...cli.command_sync import SessionCommand
from ...consume.own_work_sync import in_transaction
from ...sessions.factories_sync import Factory
from ...support.command_results import CommandResult
from ...support.dialects import dialect_name
from .execution import Checks, find_missing, find_problems
from .findings import Findings
from .live_sync import try_deliveries
from .trial import Trial

_READ_ONLY = "the server is read-only"


class Probe(SessionCommand[Factory]):
    """Runs each check in its own transaction, so that an error affects no other."""

    name = "probe"
    help = "check the database for problems, and print a fix for each"
    description = """\
Check for problems that could lose a message or process it twice.

Run it as the consumers' database user. It changes no data, and exits with 1 if
it finds a problem. `inboxgen explain probe` lists the checks.
"""

    def __init__(self, checks: Checks, trial: Trial) -> None:
        self._inbox = checks.inbox
        self._checks = checks
        self._trial = trial

    def add_arguments(self, parser: ArgumentParser) -> None:
        """Add --live."""
        parser.add_argument(
            "--live",
            action="store_true",
            help="also deliver a test message twice, then on two connections at once; "
            "every delivery is rolled back",
        )

    def run(self, sessions: Factory, options: Namespace) -> CommandResult:
        """Check the schema, then the catalog, and then a delivery."""
        findings = Findings()
        checks = in_transaction(self._inbox, sessions, self._checks.for_server)
        # Without its table, a privilege check would fail and suggest the wrong fix.
        self._check_other_tables(sessions, findings)
        if findings.problems:
            findings.skipped["anything else"] = "the schema is incomplete"
            return findings.report()
        findings.claim = in_transaction(self._inbox, sessions, self._describe_claim)
        for check in checks:
            if check.name == "rights" and findings.is_standby:
                findings.skipped[check.name] = _READ_ONLY
                continue
            execute = partial(find_problems, check=check)
            try:
                problems = in_transaction(self._inbox, sessions, execute)
            except DBAPIError as error:
                findings.add_error(check, error)
            else:
                findings.add_rows(problems)
        if findings.is_standby:
            findings.skipped["delivery"] = _READ_ONLY
        else:
            try_deliveries(self._trial, sessions, findings, live=options.live)
        return findings.report()

    def _describe_claim(self, connection: Connection) -> str | None:
        """Say whether the claim has a round trip of its own, if it need not."""
        if dialect_name(connection.dialect) != "postgresql":
            return None
        if not hold_class(self._inbox, connection.dialect).saves_round_trips:
            return "sent after BEGIN, because the spec has `hold_cursor: false`"
        if (driver := connection.dialect.driver) != "psycopg":
            return f"sent after BEGIN, because the driver is {driver}, not psycopg"
        if not connection.dialect.loaded_dbapi.Pipeline.is_supported():
            return "sent after BEGIN, because libpq is older than version 14"
        return "sent together with BEGIN"

    def _check_other_tables(self, sessions: Factory, findings: Findings) -> None:
        """Report the inbox's other tables that are missing or lack columns."""
        for table in self._checks.other_tables():
            try:
                missing = in_transaction(
                    self._inbox, sessions, partial(find_missing, table=table)
                )
            except DBAPIError:
                continue  # The privilege checks report why the table cannot be read.
            if missing:
                findings.add("schema", missing, self._checks.migrate)
