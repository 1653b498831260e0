"""Generate one directory per release of a case: before the change, after it, and after each `--settled`."""

import contextlib
import io
import shutil
from dataclasses import dataclass
from functools import cache, partial
from itertools import pairwise
from pathlib import Path

from inboxgen.cli import run
from inboxgen.repository.handlers import signatures
from inboxgen.repository.lock.file import parse_lock
from tests.databases.migrations.cases import CASES, DEAD_LETTER_CASES, OUTBOX_CASES, Case
from tests.support.schema_hook import add_schema_hook, printed_schema_hook
from tests.support.shared_folders import shared_folder
from tests.support.tree_copies import copy_generated

SPEC = "orders.yaml"
ENVIRONMENT = "migrations/env.py"
# The handler inserts a row without a unique key, so that a message applied twice is visible.
HANDLER = """\
from dataclasses import asdict, is_dataclass

from sqlalchemy import text
from sqlalchemy.orm import Session


def handle(session: Session, message: object) -> None:
    values = asdict(message) if is_dataclass(message) else message
    session.execute(text("INSERT INTO effect (message, consumer) VALUES (:message, :consumer)"), values)
"""

# The same handler for an external consumer.
OUTSIDE = """\
import os
from collections.abc import Mapping
from functools import cache

from sqlalchemy import Engine, create_engine, text

from ..external import Claim


@cache
def other_side() -> Engine:
    return create_engine(os.environ["EFFECT_URL"])


def handle(message: Mapping[str, object], claim: Claim) -> None:
    with other_side().begin() as connection:
        connection.execute(text("INSERT INTO effect (message, consumer) VALUES (:message, :consumer)"), dict(message))
"""


@dataclass(frozen=True)
class Release:
    """A state of the repository; `head` is the revision that its code was generated with."""

    folder: Path
    head: str

    def sql_file(self, dialect: str, *, down: bool = False) -> str:
        """Return the SQL file of the last revision, or an empty string if it has none for this dialect."""
        paths = (self.folder / "golden/orders" / dialect).rglob(f"*_{self.head}_*.sql")
        return "".join(path.read_text(encoding="utf-8") for path in paths if path.name.endswith(".down.sql") == down)


@dataclass(frozen=True)
class Repository:
    """The releases of a case, in order."""

    releases: tuple[Release, ...]

    @property
    def old(self) -> Release:
        return self.releases[0]

    @property
    def new(self) -> Release:
        return self.releases[1]

    @property
    def migrating(self) -> tuple[Release, ...]:
        """Return the releases that add a revision, as opposed to changing only code."""
        first = {release.head: release for release in reversed(self.releases)}
        return tuple(reversed(first.values()))

    @property
    def last(self) -> Release:
        return self.releases[-1]


@cache
def repository(name: str) -> Repository:
    """Return a case's releases, which are generated once per test run. Callers must not modify them."""
    case = (CASES | DEAD_LETTER_CASES | OUTBOX_CASES)[name]
    root = shared_folder(f"releases/{name}", partial(_write_releases, case))
    return Repository(tuple(Release(folder, _head(folder)) for folder in _release_folders(case, root)))


def _release_folders(case: Case, root: Path) -> list[Path]:
    return [root / "old", root / "new", *(root / f"settled{number or ''}" for number in range(case.settled))]


def _write_releases(case: Case, root: Path) -> None:
    """Generate the releases, checking that earlier revisions do not change."""
    old, new, *settled = folders = _release_folders(case, root)
    first = (case.before, "--init-alembic")
    copy_generated(old, first)
    _fill_in(old)
    if case.moves:
        shutil.copytree(old, new)
        for handler, name in case.moves.items():
            (new / handler).rename(new / name)
        (new / SPEC).write_text(case.after, encoding="utf-8")
        output = inboxgen(new, "new", SPEC)
    else:
        output = copy_generated(new, first, (case.after,))  # tests/generator/changes/ needs the same tree
    if hook := printed_schema_hook(output):
        add_schema_hook(new / ENVIRONMENT, hook)
    _fill_in(new)
    for before, after in pairwise([new, *settled]):
        shutil.copytree(before, after)
        inboxgen(after, "new", SPEC, "--settled")
        _fill_in(after)
    for before, after in pairwise(folders):
        _unchanged(before, after)


def release(folder: Path, text: str) -> Release:
    """Generate the first release of a spec in a new directory."""
    copy_generated(folder, (text, "--init-alembic"))
    _fill_in(folder)
    return Release(folder, _head(folder))


def inboxgen(folder: Path, *arguments: str) -> str:
    """Run an inboxgen command in `folder`, assert that it succeeds, and return its output."""
    output = io.StringIO()
    with contextlib.chdir(folder), contextlib.redirect_stderr(output), contextlib.redirect_stdout(output):
        code = run(list(arguments))
    assert code == 0, output.getvalue()
    return output.getvalue()


def _fill_in(folder: Path) -> None:
    record = parse_lock((folder / "orders.lock").read_text(encoding="utf-8"), "orders.lock")
    for path, signature in signatures(record.spec_lines).items():
        (folder / path).write_text(OUTSIDE if signature.is_external else HANDLER, encoding="utf-8")


def _head(folder: Path) -> str:
    return parse_lock((folder / "orders.lock").read_text(encoding="utf-8"), "orders.lock").head


def _unchanged(before: Path, after: Path) -> None:
    for revision in (before / "migrations/versions").glob("*.py"):
        assert (after / "migrations/versions" / revision.name).read_bytes() == revision.read_bytes()
