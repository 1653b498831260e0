"""Run an adoption's scripts in psql, mysql and sqlite3."""

import re
import shutil
import subprocess

from sqlalchemy import URL

from tests.conftest import missing
from tests.support.repositories import Repository


def sql_file(repository: Repository, url: URL) -> str:
    """Return the adoption's SQL file."""
    (path,) = repository.root.glob(f"golden/orders/{url.get_backend_name()}/**/*take_over_inbox.sql")
    return path.read_text()


def run_in_client(url: URL, script: str, *options: str, keep_going: bool = False) -> str:
    """Return the client's error output, or nothing if there was no error.

    The client runs as the script's header says, unless `keep_going` asks it to continue after an error.
    """
    command = [*_command(url, keep_going), *options]
    if not shutil.which(command[0]):
        missing(f"there is no {command[0]}")
    done = subprocess.run(command, input=script, capture_output=True, text=True, timeout=60, check=False)
    return done.stderr if re.search(r"\b(ERROR|[Ee]rror)\b", done.stderr) else ""


def _command(url: URL, keep_going: bool) -> list[str]:
    engine = url.get_backend_name()
    if engine == "sqlite":
        return ["sqlite3", str(url.database)]
    if engine == "postgresql":
        target = url.set(drivername="postgresql").render_as_string(hide_password=False)
        return ["psql", "--no-psqlrc", "--quiet", f"--set=ON_ERROR_STOP={int(not keep_going)}", target]
    login = f"--password={url.password}" if url.password else "--loose-skip-ssl"
    address = [f"--host={url.host}", f"--port={url.port or 3306}", f"--user={url.username}", login]
    # Without the last option, MariaDB's client repeats a failed statement, with every message in it.
    options = [f"--database={url.database}", "--loose-skip-print-query-on-error"]
    return ["mysql", *address, *options, *(["--force"] if keep_going else [])]
