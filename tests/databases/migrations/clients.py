"""Run scripts in the databases' command-line clients with their default settings, and inject failures."""

import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from tests.conftest import missing
from tests.databases.migrations.databases import Database

FAILURE = "SELECT nothing FROM no_such_table"


def run_script(database: Database, script: str, *options: str) -> str:
    """Pipe a script to the client. Return the error output, or an empty string if there was no error.

    Skip the test if the client is missing.
    """
    command = [*_command(database), *options]
    if not shutil.which(command[0]):
        missing(f"there is no {command[0]}")
    done = subprocess.run(command, input=script, capture_output=True, text=True, timeout=60, check=False)
    return done.stderr if "error" in done.stderr.lower() else ""


def _command(database: Database) -> list[str]:
    url = database.owner
    if database.engine == "sqlite":
        return ["sqlite3", str(url.database)]
    if database.engine == "postgresql":
        place = url.set(drivername="postgresql").render_as_string(hide_password=False)
        return [_psql(), "--no-psqlrc", "--quiet", place]
    where = [f"--host={url.host}", f"--port={url.port or 3306}", f"--user={url.username}"]
    # Setting up TLS takes most of the client's time, and only password authentication needs it.
    login = f"--password={url.password}" if url.password else "--loose-skip-ssl"
    return ["mysql", *where, login, f"--database={url.database}"]


def _psql() -> str:
    """Return the path of psql itself: Debian's Perl wrapper takes three times as long as the program."""
    return str(max(Path("/usr/lib/postgresql").glob("*/bin/psql"), default="psql"))


def broken(script: str, statements: Sequence[str], number: int, failure: str = FAILURE) -> str:
    """Return the script with one of its statements replaced by a failure."""
    start = end = 0
    for statement in statements[: number + 1]:
        start = script.index(f"{statement};", end)
        end = start + len(statement)
    return script[:start] + failure + script[end:]
