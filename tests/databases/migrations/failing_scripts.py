"""Make each step of a migration script fail in turn."""

from collections.abc import Iterator

from tests.databases.migrations.clients import broken
from tests.databases.migrations.offline import SESSION_STATEMENT, statements


def failures(script: str) -> Iterator[tuple[int, str]]:
    """Yield the number of each step, with the script in which that step fails."""
    parts = list(statements(script))
    for number, sql in enumerate(parts):
        # On MySQL, a step is three statements, and the client stops in the same state at each of them.
        if not SESSION_STATEMENT.match(sql) and not sql.startswith(("SET @step", "PREPARE")):
            yield number, broken(script, parts, number)
