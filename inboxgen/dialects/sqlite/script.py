"""Checks and SQL files on SQLite. It has no conditional DDL, so the client must stop at the first error."""

from collections.abc import Sequence

from inboxgen.dialects.fragments import fragment, variable
from inboxgen.dialects.layout import exists, indented, message_lines
from inboxgen.dialects.script import Script, terminated
from inboxgen.dialects.steps import Check, Steps, overrides

CHECK_TABLE = "inboxgen_check"
_STOP_AT_ERRORS = "-- Delete the next line for a client other than sqlite3.\n.bail on"


class ClientScript(Script):
    """Builds scripts for `sqlite3`."""

    script_usage = "Run with `sqlite3 DATABASE < FILE`. Do not paste it into a prompt, which continues after an error."

    def guarded(self, checks: Sequence[Check], statements: Sequence[str]) -> list[str]:
        """Refuse with a named constraint, as RAISE works only in triggers. Creating its table locks out writers."""
        if not checks:
            return list(statements)
        columns = indented(",\n".join(map(_column, checks)))
        insert = f"INSERT INTO {CHECK_TABLE} SELECT {', '.join(map(_value, checks))}"
        if names := overrides(checks):
            insert += f"\nFROM (SELECT {', '.join(f'{variable(name)} AS {name}' for name in names)})"
        create = fragment("CHECK_TABLE", f"CREATE TABLE {CHECK_TABLE} (\n{columns}\n)")
        return [create, insert, f"DROP TABLE {CHECK_TABLE}", *statements]

    def script_paragraphs(self, steps: Steps) -> list[str]:
        if not steps.statements:
            return ["-- There is nothing to change on SQLite."]
        if not steps.locks and len(steps.statements) == 1:
            return terminated(steps.statements)
        transaction = terminated(["BEGIN IMMEDIATE", *steps.statements, "COMMIT"])
        # A script that only creates tables needs no dot command, so that a driver can execute it.
        return [_STOP_AT_ERRORS, *transaction] if steps.locks else transaction


def _column(check: Check) -> str:
    message = "\n".join(line.rstrip() for line in message_lines(check.message)).replace('"', '""')
    constraint = indented(f'"{message}"\nCHECK (NOT {check.name})')
    return f"{check.name} CONSTRAINT\n{constraint}"


def _value(check: Check) -> str:
    condition = fragment(f"CHECK_{check.name.upper()}", exists(check.query))
    return f"NOT {check.override} AND {condition}" if check.override else condition
