"""The context of `package/guards.py.j2`."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.dialects import DATABASES, databases_of
from inboxgen.dialects.drivers import DRIVERS, TransactionCheck, drivers_checked_by
from inboxgen.dialects.syntax import Syntax
from inboxgen.model import Dialect
from inboxgen.targets.package.shared import SharedContext

# The values of `Driver.autocommit` that refer to a function in the template. All others are expressions.
_AUTOCOMMIT_FUNCTIONS = {"sqlite": "_sqlite_autocommits", "server": "_connector_autocommits"}


@dataclass(frozen=True)
class SyntaxGroup:
    """A syntax and the SQLAlchemy dialects that share it."""

    syntax: Syntax
    dialect_names: list[str]

    @property
    def constant(self) -> str:
        """The name of the generated constant."""
        return f"{self.syntax.label or '_STANDARD'}_SYNTAX"


@dataclass(frozen=True)
class GuardsContext(SharedContext):
    """The patterns and checks that the spec's databases and drivers need. Drivers have their SQLAlchemy names."""

    @property
    def savepoint_drivers(self) -> tuple[str, ...]:
        """The drivers that need a savepoint to detect that the transaction has ended."""
        return self._drivers_checked_by(TransactionCheck.SAVEPOINT)

    @property
    def libpq_drivers(self) -> tuple[str, ...]:
        """The drivers that report libpq's transaction status."""
        return self._drivers_checked_by(TransactionCheck.STATUS)

    @property
    def transaction_status_checks(self) -> dict[str, str]:
        """The expression that detects an open transaction, by driver."""
        drivers = [DRIVERS[name] for name in sorted(self.drivers)]
        return {driver.sqlalchemy: driver.in_transaction for driver in drivers if driver.in_transaction}

    @property
    def autocommit_checks(self) -> dict[str, str]:
        """The source of a callable that detects autocommit mode, by driver."""
        drivers = [DRIVERS[name] for name in sorted(self.drivers)]
        return {
            driver.sqlalchemy: _AUTOCOMMIT_FUNCTIONS.get(driver.autocommit, f"lambda driver: {driver.autocommit}")
            for driver in drivers
        }

    @property
    def mariadb_around_claim(self) -> tuple[str, str]:
        """The SQL before and after a claim that also sets the savepoint on MariaDB."""
        return DATABASES[Dialect.MARIADB].statements.around_claim

    @property
    def syntax_groups(self) -> list[SyntaxGroup]:
        """The syntaxes. Databases with the same label share the syntax of the first one."""
        groups: dict[str, SyntaxGroup] = {}
        for database in databases_of(self.inbox.dialects):
            group = groups.setdefault(database.syntax.label, SyntaxGroup(database.syntax, []))
            group.dialect_names.extend(str(name) for name in database.url_names if name not in group.dialect_names)
        return list(groups.values())

    @property
    def savepoint_pattern(self) -> tuple[str, ...]:
        """The lines of a verbose regular expression for setting a savepoint or rolling back to one."""
        syntaxes = [database.syntax for database in databases_of(self.inbox.dialects)]
        commands = []
        rollback_targets = []
        if any(syntax.standard_savepoints for syntax in syntaxes):
            commands.append("SAVEPOINT")
            rollback_targets.append(r"(?:\w+\s+)?TO(?:\s+SAVEPOINT)?")
        if not all(syntax.standard_savepoints for syntax in syntaxes):
            commands.append(r"SAVE\s+TRAN\w*")
            rollback_targets.append(r"TRAN\w*")
        return (
            f"(?: {' | '.join(commands)}",
            rf"  | (?P<rollback>ROLLBACK) \s+ (?:{' | '.join(rollback_targets)})",
            r") \s+ (?P<name>[^\s;]+)",
        )

    def _drivers_checked_by(self, check: TransactionCheck) -> tuple[str, ...]:
        return tuple(sorted(DRIVERS[name].sqlalchemy for name in drivers_checked_by(check, self.drivers)))
