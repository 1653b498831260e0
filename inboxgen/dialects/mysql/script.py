"""Checks and SQL files on MySQL and MariaDB. DDL cannot be rolled back, so a refusal replaces the statement."""

from collections.abc import Sequence

from inboxgen.dialects.fragments import fragment, variable
from inboxgen.dialects.layout import exists
from inboxgen.dialects.mysql.choice import Branch, Choice, case, refusal, with_branches
from inboxgen.dialects.script import Script, terminated
from inboxgen.dialects.steps import Check, Steps, locked_tables, overrides

_EARLIER_REFUSAL = ("@refusal IS NOT NULL", "@refusal")


class ClientScript(Script):
    """Builds scripts for `mysql` and `mariadb`."""

    script_usage = "Run with `mysql DATABASE < FILE`. Do not use `--force` or `source`, which continue after an error."

    def guarded(self, checks: Sequence[Check], statements: Sequence[str]) -> list[str]:
        if not checks:
            return list(statements)
        result = [f"SET @{name} = {variable(name)}" for name in overrides(checks)]
        tables = locked_tables(checks)
        unlocked = [check for check in checks if not check.locks]
        branches = [_branch(check) for check in unlocked]
        if unlocked and (tables or any(check.table for check in unlocked)):
            result.append(_store_refusal(branches))
            branches = [_EARLIER_REFUSAL]
        if tables:
            result.append(f"LOCK TABLES {' WRITE, '.join(tables)} WRITE")
        tables_read: set[str] = set()
        for check in (check for check in checks if check.locks):
            if check.table in tables_read:  # Under LOCK TABLES, a statement can name each table only once.
                result.append(_store_refusal(branches))
                branches = [_EARLIER_REFUSAL]
                tables_read.clear()
            tables_read.add(check.table)
            branches.append(_branch(check))
        if len(statements) > 1 and branches != [_EARLIER_REFUSAL]:
            # The queries run once, and their result stops every statement.
            result.append(_store_refusal(branches))
            branches = [_EARLIER_REFUSAL]
        result += [with_branches(branches, statement) for statement in statements or ["DO 0"]]
        return [*result, "UNLOCK TABLES"] if tables else result

    def script_paragraphs(self, steps: Steps) -> list[str]:
        paragraphs = [_prepared(sql) if isinstance(sql, Choice) else sql for sql in steps.statements]
        if steps.locks:
            paragraphs = [
                "SET @wait = @@lock_wait_timeout, lock_wait_timeout = 5",
                *paragraphs,
                "SET lock_wait_timeout = @wait",
            ]
        # The client's default follows its locale, so it can read names and backfill values as Latin-1.
        # A single ASCII statement is left alone, so that a driver can still execute the file.
        if len(paragraphs) > 1 or not all(sql.isascii() for sql in paragraphs):
            paragraphs.insert(0, "SET NAMES utf8mb4")
        return terminated(paragraphs)


def _branch(check: Check) -> Branch:
    condition = fragment(f"CHECK_{check.name.upper()}", exists(check.query))
    if check.override:
        condition = f"NOT @{check.override} AND {condition}"
    return condition, fragment(f"ABORT_IF_{check.name.upper()}", refusal(check.message))


def _store_refusal(branches: Sequence[Branch]) -> str:
    """Use SELECT, because InnoDB locks every row that a subquery of SET reads, and so blocks writers."""
    return f"SELECT {case(branches)} INTO @refusal"


def _prepared(choice: Choice) -> str:
    return f"SET @step = {choice};\nPREPARE step FROM @step;\nEXECUTE step"
