"""Checks and SQL files on SQL Server. A file is one batch and one transaction, which any error rolls back."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby, takewhile

from inboxgen.dialects.fragments import fragment, variable
from inboxgen.dialects.layout import exists
from inboxgen.dialects.mssql.blocks import IndexBuild, dynamic, index_build, refuse_if, sequence
from inboxgen.dialects.mssql.catalog import EXCLUSIVE_LOCK, unicode
from inboxgen.dialects.script import Script, terminated
from inboxgen.dialects.steps import Check, InFunction, OutsideTransaction, Steps, locked_tables, overrides

# A table with a filtered index requires QUOTED_IDENTIFIER, which sqlcmd turns off.
_BEGIN = """\
SET QUOTED_IDENTIFIER ON;
SET XACT_ABORT ON;
SET LOCK_TIMEOUT 5000;
DECLARE @outer_transactions int = @@TRANCOUNT;
BEGIN TRY
BEGIN TRANSACTION;"""
# With IMPLICIT_TRANSACTIONS, BEGIN TRANSACTION can open two levels. A migration tool commits its own level.
_COMMIT = "WHILE @@TRANCOUNT > @outer_transactions COMMIT"
_END = f"""\
{_COMMIT};
SET LOCK_TIMEOUT -1;
END TRY
BEGIN CATCH
    IF @@TRANCOUNT > 0 ROLLBACK;
    THROW;
END CATCH
GO

-- A compile error bypasses CATCH. The lock timeout then shows that the batch above did not finish.
IF @@LOCK_TIMEOUT = 5000 AND @@TRANCOUNT > 0 ROLLBACK;
SET LOCK_TIMEOUT -1;
SET XACT_ABORT OFF;
GO"""


class ClientScript(Script):
    """Builds scripts for `sqlcmd` and SSMS."""

    script_usage = "Run with `sqlcmd -b -i FILE`, or in SSMS."

    def guarded(self, checks: Sequence[Check], statements: Sequence[str]) -> list[str]:
        """Put the checks and the statements in one batch. A build needs its own, because it may run online."""
        if not checks:
            return list(statements)
        refusals = _refusals(checks)
        if statements and isinstance(build := statements[0], IndexBuild):
            return [index_build(sequence(refusals, build), sequence(refusals, build.online)), *statements[1:]]
        protected = list(takewhile(lambda sql: not isinstance(sql, IndexBuild), statements))
        return [sequence(refusals, *protected), *statements[len(protected) :]]

    def script_paragraphs(self, steps: Steps) -> list[str]:
        statements: list[str] = []
        for statement in steps.statements:
            if isinstance(statement, OutsideTransaction):
                statements += (_COMMIT, statement, "BEGIN TRANSACTION")
            elif isinstance(statement, InFunction):
                # Each run declares its variables again, and names columns that an earlier check may find missing.
                statements.append(dynamic(statement))
            else:
                statements.append(statement)
        return [_BEGIN, *terminated(statements), _END]


def _refusals(checks: Sequence[Check]) -> str:
    """Return the statements that fail if a check finds a row."""
    variables = [f"DECLARE @{name} bit = '{variable(name)}'" for name in overrides(checks)]
    statements = []
    for override, group in groupby(checks, lambda check: check.override):
        if tables := [check.table for check in group if check.table and not check.proved_by_key]:
            statements.append(_refusal(replace(_no_security_policy(tables), override=override)))
    statements += [_refusal(check) for check in checks if not check.locks]
    # A query locks the table that it reads, with a hint. Consumers lock the marker table before any other.
    if tables := locked_tables(checks):
        first = next(check for check in checks if check.locks)
        if first.table and first.table != tables[0]:
            statements.append(f"DECLARE @lock int = (SELECT TOP (1) 1 FROM {tables[0]}{EXCLUSIVE_LOCK})")
    statements += [_refusal(check) for check in checks if check.locks]
    return sequence(*variables, fragment(f"CHECK_{checks[-1].name.upper()}", sequence(*statements)))


def _no_security_policy(tables: Sequence[str]) -> Check:
    """Return the check that no filter predicate hides rows. It would apply to the table's owner too."""
    targets = ", ".join(f"OBJECT_ID({unicode(table)})" for table in dict.fromkeys(tables))
    query = (
        "SELECT 1 FROM sys.security_predicates\n"
        f"WHERE target_object_id IN ({targets})\n"
        "AND predicate_type_desc = 'FILTER' AND object_id IN\n"
        "    (SELECT object_id FROM sys.security_policies WHERE is_enabled = 1)"
    )
    return Check("security_policy", query, "A security policy could hide rows. Disable it.")


def _refusal(check: Check) -> str:
    condition = exists(check.query)
    if check.override:
        condition = f"@{check.override} = 0 AND {condition}"
    return refuse_if(condition, check.name, check.message)
