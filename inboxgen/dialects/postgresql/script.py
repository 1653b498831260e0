"""Checks and SQL files on PostgreSQL. Statements share a transaction unless they cannot run in one."""

from collections.abc import Sequence
from itertools import groupby

from inboxgen.dialects.fragments import fragment, variable
from inboxgen.dialects.layout import exists
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql.blocks import block, inside_block, refuse_if, when
from inboxgen.dialects.script import Script, terminated
from inboxgen.dialects.steps import Check, OutsideTransaction, Steps, locked_tables, overrides

# A statement that is waiting for a lock blocks all later statements on the table.
_SET_LOCK_TIMEOUT = "SET LOCAL lock_timeout = '2s'"


class ClientScript(Script):
    """Builds scripts for `psql`. After an error, COMMIT rolls the transaction back."""

    script_usage = "Run with `psql -v ON_ERROR_STOP=1 -f FILE`."

    def guarded(self, checks: Sequence[Check], statements: Sequence[str]) -> list[str]:
        if not checks:
            return list(statements)
        if locked_tables(checks):
            return [_check_block(checks, *map(inside_block, statements))]
        builds = [number for number, sql in enumerate(statements) if isinstance(sql, OutsideTransaction)]
        repeated = [check for check in checks if not check.proved_by_key]
        if not builds or not repeated:
            return [_check_block(checks), *statements]
        # Rows can change during a build. The second check also keeps a client that continues after the first refusal
        # from recording the revision.
        after_builds = builds[-1] + 1
        return [_check_block(checks), *statements[:after_builds], _check_block(repeated), *statements[after_builds:]]

    def script_paragraphs(self, steps: Steps) -> list[str]:
        begin = ["BEGIN", _SET_LOCK_TIMEOUT] if steps.locks else ["BEGIN"]
        # On a terminal, psql takes the encoding from the locale.
        statements = [] if all(sql.isascii() for sql in steps.statements) else ["SET client_encoding = 'UTF8'"]
        for is_outside, group in groupby(steps.statements, lambda sql: isinstance(sql, OutsideTransaction)):
            consecutive = list(group)
            statements += consecutive if is_outside else [*begin, *consecutive, "COMMIT"]
        return terminated(statements)


def _check_block(checks: Sequence[Check], *steps: str) -> str:
    """Return a block that runs the checks and then the `steps`."""
    refusals = [_refusals(list(group)) for _, group in groupby(checks, lambda check: check.override)]
    variables = [f"{name} boolean := {variable(name)};" for name in overrides(checks)]
    return block(*refusals, *steps, variables=variables)


def _refusals(checks: Sequence[Check]) -> str:
    """Return the lines for checks that have the same override."""
    lines = _require_all_rows(checks)
    lines += [refuse_if(exists(check.query), check.message) for check in checks if not check.locks]
    if tables := locked_tables(checks):
        lines.append(f"LOCK TABLE {', '.join(tables)};")
        lines += [refuse_if(exists(check.query), check.message) for check in checks if check.locks]
    sql = when(f"NOT {checks[0].override}", *lines) if checks[0].override else "\n".join(lines)
    return fragment(f"CHECK_{checks[-1].name.upper()}", sql)


def _require_all_rows(checks: Sequence[Check]) -> list[str]:
    """Return the refusal for a session that might not see the rows that the checks look for."""
    tables = dict.fromkeys(check.table for check in checks if check.table and not check.proved_by_key)
    if not tables:
        return []
    conditions = [f"row_security_active({text(table)})" for table in tables]
    fix = "a role with BYPASSRLS"
    if locked_tables(checks):
        # A higher level keeps the snapshot from before the lock.
        conditions.append("current_setting('transaction_isolation') <> 'read committed'")
        fix += " and READ COMMITTED"
    return [refuse_if("\nOR ".join(conditions), f"Rows could be hidden. Use {fix}.")]
