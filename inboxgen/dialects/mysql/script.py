"""Offline scripts for MySQL and MariaDB. DDL cannot be rolled back, so an error makes the session read-only."""

from __future__ import annotations

from inboxgen.dialects.script import Script, ScriptWrapper
from inboxgen.dialects.steps import Steps

# The client's default follows its locale, so it can read names and backfill values as Latin-1.
_SET_CHARACTER_SET = "SET NAMES utf8mb4;"


class ClientScript(Script):
    """Builds scripts for `mysql` and `mariadb`. They also stop writing if the client reconnects."""

    # SIGNAL cannot be conditional here, so a failed check makes a scalar subquery return two rows, which is an error.
    abort_statement = (
        "SET @inbox_check = (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS twice WHERE EXISTS (\n{query}\n));"
    )
    # The system variable that makes the session read-only.
    read_only = "transaction_read_only"
    # A true expression whose evaluation resets @@error_count.
    true = "1"

    def wrapper(self, steps: Steps, version: str | None = None) -> ScriptWrapper:
        guard = f"SET SESSION {self.read_only} = IF(@@error_count = 0 AND @inbox_script, @@{self.read_only}, 1);"
        header = "-- An error makes this session read-only. Reconnect before you run the script again."
        return ScriptWrapper(f"{_SET_CHARACTER_SET}\n{header}\nSET @inbox_script = {self.true};", guard, guard)

    def standalone_wrapper(self, steps: Steps) -> ScriptWrapper:
        """Leave a single ASCII statement alone, so that a driver can still execute the file."""
        wrapper = super().standalone_wrapper(steps)
        if wrapper.begin or all(statement.isascii() for statement in steps.statements):
            return wrapper
        return ScriptWrapper(_SET_CHARACTER_SET)
