"""Run the steps of a migration as an SQL file, without a generated repository."""

from pathlib import Path

from inboxgen.dialects.steps import Steps
from inboxgen.model import Dialect, Inbox
from inboxgen.spec import load
from inboxgen.targets.sql.scripts import script
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.databases.migrations.repositories import SPEC


def run_file(where: Database, text: str) -> str:
    """Run a script as its header says, and return the error without the statement that a client may print."""
    options = ("--set=ON_ERROR_STOP=1",) if where.engine == "postgresql" else ()
    return run_script(where, text, *options).rpartition("--------------")[2]


def run_steps(where: Database, steps: Steps) -> str:
    return run_file(where, script("A test.", steps, Dialect(where.engine)))


def inbox_of(spec: str, tmp_path: Path) -> Inbox:
    (tmp_path / SPEC).write_text(spec, encoding="utf-8")
    return load(tmp_path / SPEC)
