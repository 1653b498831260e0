"""Every change upgrades, downgrades and upgrades a populated database, and then passes `alembic check`."""

from dataclasses import replace
from pathlib import Path

import pytest

from inboxgen.model import Dialect
from inboxgen.repository.lock.file import Lock, parse_lock
from inboxgen.spec import from_normal_form
from tests.generator.changes.case_steps import begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES, Case
from tests.generator.changes.databases import url_of
from tests.generator.changes.upgrading import ROUND, SILENT, assert_fresh, prepare, up
from tests.support.repositories import ROWS, Repository, count, fill
from tests.support.schema_hook import add_schema_hook, printed_schema_hook

pytestmark = pytest.mark.tier("local")


def engines_of(case: Case) -> tuple[str, ...]:
    """Return the databases on which this module migrates a change.

    Most first revisions run up and down on MySQL, whose DDL is mostly MariaDB's too, in
    tests/databases/migrations/test_algorithms.py.
    """
    has_ddl = case.revision or case.settled
    if not has_ddl or len(case.engines) == 1:
        return case.engines[:1]
    if not case.revision or case.name in ("add_key_column", "rename_columns"):
        return ("sqlite", "postgresql", "mysql")
    return ("sqlite", "postgresql")


@pytest.mark.parametrize(("name", "engine"), [(name, on) for name, case in CASES.items() for on in engines_of(case)])
def test_upgrade_downgrade_and_upgrade_again(
    name: str, engine: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    case = CASES[name]
    url = url_of(request, engine)
    root = tmp_path / "repository"
    root.mkdir()
    repository = Repository(root)
    begin_case(repository, case)
    prepare(case, url)
    old = repository.inbox()
    up(repository, url, "upgrade head")
    if Dialect(engine) in old.dialects:
        fill(url, old)

    frozen = {path: text for path, text in repository.files().items() if is_frozen(path)}
    if hook := printed_schema_hook(copy_applied_case(repository, case).output):
        add_schema_hook(root / "migrations/env.py", hook)
    assert repository.new(case.specs[1]).output == "orders.yaml: up to date\n"
    assert repository.inboxgen("check").code == 0
    assert {path: text for path, text in repository.files().items() if path in frozen} == frozen
    # Without a new revision, a downgrade would drop the table that holds the markers.
    rounds = ROUND if case.revision else ("check",)
    assert up(repository, url, *rounds).count(SILENT) == rounds.count("check")
    table = from_normal_form(record(repository).spec_lines).table
    if Dialect(engine) in old.dialects:
        assert count(url, f"{table.schema}.{table.name}" if table.schema else table.name) == ROWS
    before = old
    for times in range(1, case.settled + 1):
        lock = record(repository)
        assert from_normal_form(lock.unsettled) == replace(before, consumers=(), messages=())
        before = from_normal_form(lock.spec_lines)
        copy_settled_case(repository, case, times)
        if hook:
            add_schema_hook(root / "migrations/env.py", hook)
        assert up(repository, url, *ROUND).count(SILENT) == 2
    if engine == case.engines[0]:  # These runs are the same for every database.
        assert repository.new(case.specs[1], "--settled").code == 0
        assert not record(repository).unsettled
        assert repository.new(case.specs[1]).output == "orders.yaml: up to date\n"
    assert_fresh(repository, url, tmp_path / "fresh.sqlite")


def record(repository: Repository) -> Lock:
    return parse_lock((repository.root / "orders.lock").read_text(encoding="utf-8"), "orders.lock")


def is_frozen(path: str) -> bool:
    return path.startswith("migrations/versions") or "/0" in path
