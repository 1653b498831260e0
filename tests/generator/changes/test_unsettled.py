"""While a change is unsettled, its transition keys may be removed from the spec but not altered."""

import re
import shutil
from pathlib import Path

import pytest

from tests.generator.changes.case_steps import apply_case, begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES, Case
from tests.support.printed import run_printed
from tests.support.repositories import Repository

PAST = {
    "add_key_column": ", backfill: main",
    "rename_columns": ", was: message_id",
    "rename_column": ", was: message_id",
}


def changed(folder: Path, case: Case) -> Repository:
    folder.mkdir()
    repository = Repository(folder)
    begin_case(repository, case)
    copy_applied_case(repository, case)
    return repository


@pytest.mark.parametrize("name", PAST)
@pytest.mark.parametrize("told", [True, False], ids=["with a run between", "at once"])
def test_transition_keys_can_be_removed_before_settling(name: str, told: bool, tmp_path: Path) -> None:
    case = CASES[name]
    spec = case.specs[1]
    without = spec.replace(PAST[name], "")
    assert without != spec
    kept, forgotten = changed(tmp_path / "kept", case), changed(tmp_path / "forgotten", case)
    if told:
        before = forgotten.files()
        assert forgotten.new(without).code == 0
        altered = {path for path, text in forgotten.files().items() if before.get(path) != text}
        assert altered == {"orders.yaml", "orders.lock"}
        assert forgotten.new(without).output == "orders.yaml: up to date\n"
    for times in range(1, case.settled + 1):
        copy_settled_case(kept, case, times)
        assert forgotten.new(without, "--settled").code == 0
        assert _scripts(kept) == _scripts(forgotten)
        assert forgotten.inboxgen("check").code == 0
    assert len(_scripts(kept)) > len(_scripts(changed(tmp_path / "unsettled", case)))


def _scripts(repository: Repository) -> set[str]:
    """Return the SQL of every revision, without the revision id."""
    scripts = (text for path, text in repository.files().items() if path.endswith(".sql") and "/0" in path)
    return {re.sub(r"`alembic stamp \w+`", "", text) for text in scripts}


@pytest.mark.parametrize("arguments", [(), ("--settled",)], ids=str)
def test_changed_backfill_is_rejected(arguments: tuple[str, ...], tmp_path: Path) -> None:
    case = CASES["add_key_column"]
    repository = changed(tmp_path / "repository", case)
    other = case.specs[1].replace("main", "shop")
    before = repository.files()
    answer = repository.new(other, *arguments)
    assert answer.code == 3
    assert "R617" in answer.output
    assert "tenant from main to shop" in answer.output
    assert repository.files() == {**before, "orders.yaml": other}
    assert repository.inboxgen("check").code == 3


def test_backfill_can_be_changed_with_amend(tmp_path: Path) -> None:
    case = CASES["add_key_column"]
    repository = changed(tmp_path / "repository", case)
    assert repository.new(case.specs[1].replace("main", "shop"), "--amend").code == 0
    (script,) = (text for path, text in repository.files().items() if "/postgresql/0002" in path and "down" not in path)
    assert "DEFAULT 'shop'" in script
    assert repository.new(case.specs[1].replace("main", "shop"), "--settled").code == 0
    assert repository.new(case.specs[1]).output.count("R617") == 0


NAMING = """
naming: ef-core
table: inbox
names: {id: id, consumer: consumer, received_at: received_at, processed_at: processed_at, FIELD: FIELD, KEY
        primary_key: pk_inbox, dedup_key: ix_inbox_KEYS_consumer}
"""
EDITS = {
    "another name": (
        "rename_column",
        "{event_id: {type: string(100), was: message_id}}",
        "{uid: {type: string(100), was: event_id}}",
    ),
    "the name before": (
        "rename_column",
        "{event_id: {type: string(100), was: message_id}}",
        "{message_id: {type: string(100), was: event_id}}",
    ),
    "another time": ("rename_column", "consumers:", "names: {received_at: arrived}\nconsumers:"),
    "another consumer": (
        "rename_column",
        "consumers:",
        "names: {consumer: sub, dedup_key: ix_inbox_event_id_consumer}\nconsumers:",
    ),
    "another naming": (
        "add_key_column",
        "consumers:",
        NAMING.replace("FIELD", "message_id").replace("KEYS", "message_id_tenant").replace("KEY", "tenant: tenant,")
        + "consumers:",
    ),
    "another naming of a table that is put aside": (
        "rename_column",
        "consumers:",
        NAMING.replace("FIELD", "event_id").replace("KEYS", "event_id").replace("KEY", "") + "consumers:",
    ),
}


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("arguments", [(), ("--settled",)], ids=str)
def test_further_change_is_rejected_until_settled(edit: str, arguments: tuple[str, ...], tmp_path: Path) -> None:
    name, found, put = EDITS[edit]
    case = CASES[name]
    repository = changed(tmp_path / "repository", case)
    before = repository.files()
    spec = case.specs[1].replace(found, put)
    assert spec != case.specs[1]
    answer = repository.new(spec, *arguments)
    assert answer.code == 3, answer.output
    assert "R602" in answer.output
    assert repository.files() == {**before, "orders.yaml": spec}


def test_revision_missing_from_the_lock_file_is_reported(tmp_path: Path) -> None:
    """`git checkout HEAD~1 -- .` restores the old files and keeps the added ones."""
    case = CASES["add_key_column"]
    root = tmp_path / "repository"
    root.mkdir()
    repository = Repository(root)
    begin_case(repository, case)
    before = repository.files()
    apply_case(repository, case)
    matching_lock = (root / "orders.lock").read_text()
    for path, text in before.items():
        (root / path).write_text(text)
    (left,) = (path for path in repository.files() if path.endswith("_orders_add_tenant.py"))
    for answer in (repository.inboxgen("check"), repository.new(case.specs[1].replace("main", "shop"))):
        assert answer.code == 3
        assert f"{left}: error[R421]" in answer.output
    applied = Repository(shutil.copytree(root, tmp_path / "applied"))
    (applied.root / "orders.lock").write_text(matching_lock)
    (applied.root / "orders.yaml").write_text(case.specs[1])
    run_printed(answer.output, "inboxgen new", cwd=applied.root)
    assert applied.inboxgen("check").code == 0
    for path in repository.files().keys() - before.keys():
        (root / path).unlink()
    assert repository.new(case.specs[1]).code == 0
    # A user's revision may be named like an inbox revision.
    (root / "migrations/versions/0123456789ab_orders_report.py").write_text(
        'revision = "0123456789ab"\ndown_revision = "' + Path(left).name[:12] + '"\n'
    )
    assert repository.inboxgen("check").code == 0
