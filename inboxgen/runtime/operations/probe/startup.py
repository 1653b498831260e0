"""The checks of the marker table that `run` makes before it receives a message.

`probe` reports whatever differs from the spec. A worker must also start on a table that
differs and works, so these checks reject only one that provably cannot deduplicate.
The guards have already rejected a table without transactions.
"""

from collections.abc import Callable
from dataclasses import dataclass
from logging import Logger

import sqlalchemy as sa

from ...support.command_results import CommandError
from .builder import CheckBuilder
from .checks import Check, Row
from .execution import Checks, fetch, find_problems, tenant_of
from .findings import Problem
from .keys import UniqueKey, lowercase, parse_keys
from .texts import CONSEQUENCES, TENANT


@dataclass(frozen=True)
class MarkerTable:
    """The marker table, as one connection sees it."""

    connection: sa.Connection
    table: sa.Table
    builder: CheckBuilder
    log: Logger

    def check_key(self) -> None:
        """Raise CommandError if no unique key can detect a duplicate."""
        catalog = self.builder.catalog
        problems = self._problems("key")
        # After a rename, the previous release uses a view, which has no keys.
        if not problems or not self._read(catalog.is_table):
            return
        self._require_key_columns()
        if catalog.require_visible_keys:
            self._read(catalog.require_visible_keys)
        keys = parse_keys(self._read(catalog.unique_keys))
        problem = problems[0]
        if not any(self._may_deduplicate(key) for key in keys):
            raise CommandError(
                f"the marker table cannot deduplicate messages. {problem}"
            )
        self.log.warning("key: %s. %s", problem.found, problem.mend)

    def check_collation(self) -> None:
        """Log an error for each key column that treats different ids as equal."""
        for problem in self._problems("collation"):
            self.log.error("%s", problem)

    def _require_key_columns(self) -> None:
        """Raise DBAPIError if a migration has yet to add or rename a key column."""
        key = self.builder.tables.markers.key
        columns = [column for column in self.table.columns if column.name in key]
        self.connection.execute(sa.select(*columns).where(sa.false())).close()

    def _may_deduplicate(self, key: UniqueKey) -> bool:
        tables = self.builder.tables
        known = [tables.markers.key, *(former.columns for former in tables.former_keys)]
        if any(key.is_on(columns) for columns in known):
            return True
        if self.builder.has_conflict_target:
            return False
        # Any key can reject a plain INSERT, such as one on a hash of the message id.
        differ_between_claims = lowercase([tables.markers.id, *tables.marker_times])
        return key.columns.isdisjoint(differ_between_claims)

    def _problems(self, name: str) -> list[Problem]:
        problems: list[Problem] = []
        for check in self.builder.marker_checks(name):
            for failed, row in find_problems(self.connection, self._for_tenant(check)):
                found, fix = failed.describe(row)
                problems.append(Problem(name, found, CONSEQUENCES[name], fix))
        return list(dict.fromkeys(problems))

    def _read(self, query: str) -> list[Row]:
        filled = self.builder.marker_query(query)
        return fetch(
            self.connection, filled.replace(TENANT, tenant_of(self.connection))
        )

    def _for_tenant(self, check: Check) -> Check:
        return check.for_tenant(tenant_of(self.connection))


Step = Callable[[MarkerTable], None]
STEPS: dict[str, Step] = {
    "unique key": MarkerTable.check_key,
    "collation": MarkerTable.check_collation,
}


def run_step(
    step: Step, checks: Checks, log: Logger, connection: sa.Connection
) -> None:
    """Run one of `STEPS`, unless its queries would read another schema's table."""
    builder = checks.builder_for(connection.dialect)
    schema = connection.schema_for_object(checks.inbox.table)
    if builder.tables.schema in (TENANT, schema):
        step(MarkerTable(connection, checks.inbox.table, builder, log))
