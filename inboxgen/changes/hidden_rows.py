"""Aborting a migration if the database could hide the rows that its checks look for."""

from __future__ import annotations

from dataclasses import replace

from inboxgen.changes.migration import Migration
from inboxgen.dialects import DATABASES
from inboxgen.dialects.database import Database
from inboxgen.dialects.steps import Check, Steps


def requiring_all_rows(migration: Migration) -> Migration:
    """Return the migration with a check for hidden rows before each check that reads a table."""
    up = {dialect: _guarded(steps, DATABASES[dialect]) for dialect, steps in migration.up.items()}
    down = {dialect: _guarded(steps, DATABASES[dialect]) for dialect, steps in migration.down.items()}
    return replace(migration, up=up, down=down)


def _guarded(steps: Steps, database: Database) -> Steps:
    checks: list[Check] = []
    for check in steps.checks:
        if check.table and (guard := database.no_hidden_rows(check.table)):
            # The `-x` argument that overrides a check overrides its guard too.
            guard = replace(guard, unless=check.unless)
            if guard not in checks:
                checks.append(guard)
        checks.append(check)
    return replace(steps, checks=tuple(checks))
