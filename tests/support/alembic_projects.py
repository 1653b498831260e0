"""Build a user's repository with an Alembic environment and the first inbox revision."""

import io
import os
import re
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cache
from pathlib import Path, PurePosixPath

from alembic import command
from alembic.config import Config
from sqlalchemy import URL

from inboxgen.changes import Migration
from inboxgen.changes.creation import drop_inbox
from inboxgen.dialects.steps import Steps
from inboxgen.model import (
    Api,
    Consumer,
    Dialect,
    Inbox,
    KeyColumn,
    KeyType,
    Kind,
    Migrations,
    Naming,
    Retention,
    Table,
    Uniqueness,
)
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.schema import create_statements
from inboxgen.targets.alembic import init_files
from inboxgen.targets.package import package_files
from inboxgen.targets.package.core import core_files
from inboxgen.targets.revision.module import Destination, revision_file, revision_name
from tests.support.forks import call, command_lines
from tests.support.stop_reason import stop_reason
from tests.support.warm_start import warm

ORDER = "Migrate first: the generated code needs the table. There is no old replica yet."
# The length of the check that stops autogenerate, with its imports, which every revision has.
AUTOGENERATE_CHECK_LINES = 17
FIRST = "a1b2c3d4e5f6"


@dataclass(frozen=True)
class ProcessResult:
    """The exit status and output of a subprocess."""

    status: int
    stdout: str
    stderr: str

    @property
    def error(self) -> str:
        """The reason with which a revision that has checks ended the output, on one line."""
        assert self.status != 0, self.stdout
        return stop_reason(self.stderr)

    @property
    def database_error(self) -> str:
        """The database's last error, on one line. The traceback also quotes the SQL, with every possible refusal."""
        assert self.status != 0, self.stdout
        errors = re.findall(r"^sqlalchemy\.exc\.\w+: (.*?)^(?:\[SQL:|CONTEXT:)", self.stderr, re.DOTALL | re.MULTILINE)
        assert errors, self.stderr
        return " ".join(errors[-1].split())


def make_inbox(**changes: object) -> Inbox:
    """Build a small inbox for all five dialects."""
    inbox = Inbox(
        name="orders",
        spec_path="orders.yaml",
        dialects=tuple(Dialect),
        drivers=("psycopg", "pyodbc", "sqlite3", "pymysql"),
        uniqueness=Uniqueness.INDEX,
        naming=Naming.SNAKE_CASE,
        api=Api.SYNC,
        key=(KeyColumn("message_id", "message_id", KeyType(Kind.STRING, 100)),),
        consumer_type=KeyType(Kind.STRING, 200),
        table=Table(
            "inbox", "id", "consumer", "received_at", "processed_at", "pk_inbox", "uq_inbox_message_id_consumer"
        ),
        consumers=(Consumer("credit", "credit", "credit"),),
        messages=(),
        package=PurePosixPath("src/orders_inbox"),
        python=(3, 11),
        migrations=Migrations(),
        retention=Retention(timedelta(days=70), ""),
    )
    return replace(inbox, **changes)  # type: ignore[arg-type]


@cache
def first_revision(inbox: Inbox, *, parent: str | None = None, branch: str = "") -> str:
    """Render the revision that creates `inbox`."""
    up = {dialect: Steps(create_statements(inbox, dialect)) for dialect in inbox.dialects}
    down = {dialect: drop_inbox(inbox, dialect) for dialect in inbox.dialects}
    migration = Migration("create_inbox", ORDER, up, down, drops_inbox=inbox.dialects)
    return revision_file(inbox, migration, Destination(""), revision=FIRST, parent=parent, branch=branch)


def write(root: Path, files: Mapping[str, str]) -> None:
    """Write `files`, creating their directories."""
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text, encoding="utf-8")


def write_package(root: Path, inbox: Inbox) -> None:
    """Write the parts of the generated package that Alembic imports."""
    write(root / inbox.package, {**_model_files(inbox), "__init__.py": ""})


@cache
def _model_files(inbox: Inbox) -> Mapping[str, str]:
    files = {file.path.removeprefix(f"{inbox.package}/"): file.text for file in package_files(inbox)}
    needed: dict[str, str] = {path: text for path, text in files.items() if path in {"models.py", "column_types.py"}}
    return needed | core_files(needed)


def write_init_environment(root: Path, inbox: Inbox) -> None:
    """Write the environment that `--init-alembic` generates."""
    write(root, {file.path: file.text for file in init_files(inbox)})


def write_stock_environment(root: Path, template: str, url: URL) -> None:
    """Write the environment of `alembic init`, with the URL and the metadata filled in."""
    config = Config(str(root / "alembic.ini"), stdout=io.StringIO())
    if "pyproject" in template:
        config.toml_file_name = str(root / "pyproject.toml")
    command.init(config, str(root / "migrations"), template=template)
    ini, env = root / "alembic.ini", root / "migrations/env.py"
    given = url.render_as_string(hide_password=False).replace("%", "%%")
    ini.write_text(ini.read_text().replace("driver://user:pass@localhost/dbname", given))
    text = env.read_text()
    assert "target_metadata = None" in text
    text = text.replace(
        "target_metadata = None", "from orders_inbox.models import Base\ntarget_metadata = Base.metadata"
    )
    compared = "target_metadata=target_metadata, compare_type=True, compare_server_default=True"
    env.write_text(text.replace("target_metadata=target_metadata", compared))


def add_first_revision(root: Path, inbox: Inbox) -> AlembicEnvironment:
    """Add the first inbox revision to the environment, as `inboxgen new` does."""
    environment = find_environment(root, inbox.migrations)
    assert environment is not None
    parent = environment.first_parent()
    folder = environment.folder_after(parent)
    text = first_revision(inbox, parent=parent)
    write(root, {f"{folder}/{revision_name(inbox, FIRST, 'create_inbox')}": text})
    return environment


def alembic(root: Path, *commands: str, env: Mapping[str, str] | None = None) -> ProcessResult:
    """Run Alembic command lines in one process in `root`, stopping at the first failure."""
    return ProcessResult(*call(command_lines, str(root), env or {}, commands))


@contextmanager
def without_autogenerate_check(root: Path) -> Iterator[None]:
    """Disable the revisions' check against a drop of the inbox, which those of release 0.22 lack."""
    originals = {path: path.read_bytes() for path in root.glob("migrations/versions/*.py")}
    for path, source in originals.items():
        path.write_bytes(source.replace(b'@comparators.dispatch_for("table")', b""))
    yield
    for path, source in originals.items():
        path.write_bytes(source)


def run_python(
    root: Path, script: str, arguments: Sequence[str] = (), env: Mapping[str, str] | None = None
) -> ProcessResult:
    """Run `script` in a subprocess in `root`."""
    inherited = {key: value for key, value in os.environ.items() if key != "DATABASE_URL"}
    search = os.pathsep.join((str(root), str(root / "src"), os.environ.get("PYTHONPATH", "")))
    paths = {"PYTHONPATH": search, "PYTHONDONTWRITEBYTECODE": "1"}
    done = subprocess.run(
        [sys.executable, "-c", script, *arguments],
        cwd=root,
        env=warm({**inherited, **paths, **(env or {})}),
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return ProcessResult(done.returncode, done.stdout, done.stderr)
