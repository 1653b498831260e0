"""Produce the output of `alembic upgrade --sql` for a case."""

import re
from collections.abc import Iterator
from functools import cache

from tests.databases.migrations.repositories import Release, Repository
from tests.support.forks import alembic

DIALECTS = ("postgresql", "mssql", "sqlite", "mysql", "mariadb")
# Matches the statements that only manage the transaction or the session.
SESSION_STATEMENT = re.compile(
    r"(BEGIN|BEGIN IMMEDIATE|COMMIT|UNLOCK TABLES|(SAVEPOINT|RELEASE) inbox)$"
    r"|SET (LOCAL lock_timeout|NAMES|@wait|lock_wait_timeout) |SELECT set_config\("
)
_DOLLAR_QUOTE = re.compile(r"\$x*\$")


def offline_sql(repository: Repository, dialect: str) -> str:
    """Return the SQL of all revisions after the old release."""
    return printed(repository.last, dialect, f"upgrade {repository.old.head}:{repository.last.head}")


def first_sql(repository: Repository, dialect: str) -> str:
    """Return the SQL of the old release."""
    return printed(repository.old, dialect, f"upgrade {repository.old.head}")


def rest_sql(release: Release, dialect: str, version: str) -> str:
    """Return the SQL that upgrades from a version to a release."""
    return printed(release, dialect, f"upgrade {version}:{release.head}")


@cache
def printed(release: Release, dialect: str, command: str) -> str:
    """Return the `--sql` output of an Alembic command, which must succeed."""
    status, output = alembic(release.folder, f"{dialect}://", f"{command} --sql")
    assert status == 0, output
    return "".join(line for line in output.splitlines(keepends=True) if not line.startswith(("INFO", "Generating")))


def statements(script: str) -> Iterator[str]:
    """Split a script at semicolons that end a line, except inside dollar quotes.

    Comments and dot commands between the statements are left out.
    """
    lines: list[str] = []
    for line in script.splitlines():
        if not lines and (line.startswith(("--", ".")) or not line.strip()):
            continue
        lines.append(line)
        text = "\n".join(lines)
        if line.endswith(";") and len(_DOLLAR_QUOTE.findall(text)) % 2 == 0:
            yield text.removesuffix(";").strip()
            lines = []
    assert not lines, lines
