"""Checks that abort a migration if row-level security could hide the rows that its other checks look for."""

from __future__ import annotations

from dataclasses import replace

from inboxgen.changes.migration import Migration
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check, Steps
from inboxgen.model import Dialect


def requiring_all_rows(migration: Migration) -> Migration:
    """Return the migration with such a check before each check of rows on PostgreSQL."""
    up, down = (
        {dialect: _guarded(steps) if dialect is Dialect.POSTGRESQL else steps for dialect, steps in direction.items()}
        for direction in (migration.up, migration.down)
    )
    return replace(migration, up=up, down=down)


def _guarded(steps: Steps) -> Steps:
    checks: list[Check] = []
    for check in steps.checks:
        if check.table and (guard := _no_row_security(check)) not in checks:
            checks.append(guard)
        checks.append(check)
    return replace(steps, checks=tuple(checks))


def _no_row_security(check: Check) -> Check:
    """Return the guard for `check`. The same `-x` argument overrides both."""
    table = text(check.table)
    return Check(
        f"SELECT {table} WHERE row_security_active(to_regclass({table}))",
        "Row-level security may hide rows from this revision's checks. Run it as a role with BYPASSRLS",
        heading="Table",
        unless=check.unless,
    )
