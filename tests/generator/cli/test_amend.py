"""`--amend` replaces the last generated revision, unless another revision depends on it."""

import shutil
from pathlib import Path

import pytest

from inboxgen.model import Migrations
from inboxgen.repository.lock.file import Lock, parse_lock
from inboxgen.repository.plan import apply as writer
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from tests.support.printed import run_printed, step_before
from tests.support.repositories import Repository
from tests.support.tree_copies import copy_generated

FIRST = "inbox: orders\ndialects: [postgresql, sqlite]\nconsumers: [credit, email]\nkey: {message_id: string(100)}\n"
WIDER = FIRST.replace("100", "200")
WIDEST = FIRST.replace("100", "300")
LONGER = FIRST.replace("}", ", tenant: {type: bigint, backfill: '0'}}")


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    copy_generated(tmp_path, (FIRST, "--init-alembic"))
    return Repository(tmp_path)


def lock(repository: Repository) -> Lock:
    return parse_lock((repository.root / "orders.lock").read_text(encoding="utf-8"), "orders.lock")


def environment(repository: Repository) -> AlembicEnvironment:
    found = find_environment(repository.root, Migrations())
    assert found
    return found


def test_the_last_revision_is_regenerated(repository: Repository, tmp_path_factory: pytest.TempPathFactory) -> None:
    first = lock(repository).head
    assert repository.new(WIDER).code == 0
    second = lock(repository).head
    answer = repository.new(WIDEST, "--amend")
    assert answer.code == 0, answer.output
    third = lock(repository).head
    assert f"revision {second} was replaced by {third}" in answer.output
    assert f"alembic downgrade {step_before(second)}" in answer.output
    assert [revision.parents for revision in environment(repository).revisions.values() if revision.id == third] == [
        (first,)
    ]
    assert second not in environment(repository).revisions
    assert not [path for path in repository.files() if second in path]
    straight = Repository(tmp_path_factory.mktemp("straight"))
    straight.new(FIRST, "--init-alembic")
    straight.new(WIDEST)
    assert repository.files() == straight.files()
    assert repository.inboxgen("check", "orders.yaml").code == 0


def test_revision_can_be_amended_twice(repository: Repository) -> None:
    repository.new(WIDER)
    repository.new(WIDEST, "--amend")
    assert repository.new(WIDER, "--amend").code == 0
    assert len(environment(repository).revisions) == 2
    assert repository.inboxgen("check", "orders.yaml").code == 0


def test_the_first_revision_can_be_amended(repository: Repository, tmp_path_factory: pytest.TempPathFactory) -> None:
    first = lock(repository).head
    answer = repository.new(LONGER, "--amend")
    assert answer.code == 0, answer.output
    assert f"alembic downgrade {step_before(first)}" in answer.output
    straight = Repository(tmp_path_factory.mktemp("straight"))
    straight.new(LONGER, "--init-alembic")
    ours = {path: text for path, text in straight.files().items() if path != "orders.lock"}
    assert {path: text for path, text in repository.files().items() if path != "orders.lock"} == ours


def test_reverting_the_spec_removes_the_revision(repository: Repository) -> None:
    repository.new(WIDER)
    before = {path for path in repository.files() if path != "orders.lock"}
    repository.new(WIDEST)
    answer = repository.new(WIDER, "--amend")
    assert answer.code == 0, answer.output
    assert "was removed" in answer.output
    assert {path for path in repository.files() if path != "orders.lock"} == before
    again = repository.new(FIRST, "--amend")
    assert (again.code, "R419" in again.output) == (3, True)
    assert "create migrations/versions/" in run_printed(again.output, "inboxgen new", cwd=repository.root)


def test_amend_undoes_the_last_settle(repository: Repository) -> None:
    repository.new(LONGER)
    expanded = repository.files()
    assert repository.new(LONGER, "--settled").code == 0
    assert repository.new(LONGER, "--amend").code == 0
    assert repository.files().keys() == expanded.keys()
    assert lock(repository).unsettled
    assert repository.new(LONGER, "--settled").code == 0
    assert not lock(repository).unsettled


def test_amend_keeps_consumers_added_later(repository: Repository) -> None:
    repository.new(WIDER)
    repository.new(WIDER.replace("email", "email, erp"))
    assert repository.new(WIDEST.replace("email", "email, erp"), "--amend").code == 0
    assert (repository.root / "orders_inbox/handlers/erp.py").exists()
    assert repository.inboxgen("check", "orders.yaml").code == 0


def test_a_revision_with_a_child_is_not_amended(repository: Repository) -> None:
    repository.new(WIDER)
    head = lock(repository).head
    theirs = repository.root / "migrations/versions/abc_theirs.py"
    theirs.write_text(f'revision = "abc"\ndown_revision = "{head}"\n')
    before = repository.files()
    answer = repository.new(WIDEST, "--amend")
    assert (answer.code, "R418" in answer.output, "abc_theirs.py" in answer.output) == (3, True, True)
    assert {**repository.files(), "orders.yaml": ""} == {**before, "orders.yaml": ""}
    theirs.write_text(f'revision = "abc"\ndown_revision = None\ndepends_on = "{head}"\n')
    assert "R418" in repository.new(WIDEST, "--amend").output
    run_printed(answer.output, "inboxgen new", cwd=repository.root)
    assert lock(repository).earlier.head == head


@pytest.mark.parametrize(("option", "is_kept"), [("--force", False), ("--accept", True)])
def test_edited_revision_is_discarded_or_kept(repository: Repository, option: str, is_kept: bool) -> None:
    repository.new(WIDER)
    (edited,) = (repository.root / "golden/orders/postgresql").glob("down/0002_*.sql")
    edited.write_text("-- mine\n")
    answer = repository.new(WIDEST, "--amend")
    assert (answer.code, "R420" in answer.output) == (3, True)
    assert "inboxgen new orders.yaml --amend --force" in answer.output
    assert edited.read_text() == "-- mine\n"
    run_printed(answer.output, "inboxgen new", option, cwd=repository.root)
    assert edited.exists() is is_kept


def test_accepted_edit_is_preserved(repository: Repository) -> None:
    repository.new(WIDER)
    (edited,) = (repository.root / "golden/orders/postgresql").glob("down/0002_*.sql")
    edited.write_text("-- mine\n")
    path = edited.relative_to(repository.root).as_posix()
    assert repository.inboxgen("new", "orders.yaml", "--accept", path).code == 0
    assert lock(repository).accepted == (path,)
    for spec in (WIDER, WIDEST):
        answer = repository.new(spec, "--amend")
        assert (answer.code, "R420" in answer.output) == (3, True)
        assert edited.read_text() == "-- mine\n"
    repository.new(WIDER)
    assert lock(repository).accepted == (path,)
    assert repository.new(WIDER, "--amend", "--force").code == 0
    assert (edited.read_text() == "-- mine\n", lock(repository).accepted) == (False, ())


def test_amend_needs_a_revision(tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    answer = repository.new(FIRST, "--amend", "--init-alembic")
    assert (answer.code, "R416" in answer.output) == (3, True)
    assert not (tmp_path / "orders.lock").exists()
    assert "create orders.lock" in run_printed(answer.output, "inboxgen new", cwd=tmp_path)


@pytest.mark.parametrize("name", ["orders.lock", "models.py"])
def test_amend_that_cannot_write_is_completed_by_the_printed_command(repository, name, monkeypatch):
    replace = Path.replace

    def fail_at_the_file(source, target):
        if target.name == name:
            raise OSError("disk full")
        return replace(source, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "replace", fail_at_the_file)
        output = repository.new(WIDER, "--amend").output
    assert "R411" in output
    run_printed(output, "inboxgen new", cwd=repository.root)
    assert len(environment(repository).revisions) == 1
    assert repository.inboxgen("check").code == 0


class Killed(BaseException):
    """Simulates a fatal signal, so `except Exception` must not catch it."""


def test_amend_killed_at_any_write_is_completed_by_the_next_run(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    apply_step, write_lock = writer._apply_step, writer._write_lock
    small = FIRST.replace("postgresql, sqlite", "postgresql").replace("credit, email", "credit")
    begun = Repository(tmp_path_factory.mktemp("begun"))
    begun.new(small, "--init-alembic")
    begun.new(small.replace("100", "200"))
    widest = small.replace("100", "300")

    def run(at: int) -> tuple[Repository, bool]:
        repository = Repository(tmp_path_factory.mktemp("amend") / "repository")
        shutil.copytree(begun.root, repository.root)
        left = at

        def dying(call):  # type: ignore[no-untyped-def]
            def write(*arguments):  # type: ignore[no-untyped-def]
                nonlocal left
                left -= 1
                if left < 0:
                    raise Killed
                call(*arguments)

            return write

        with monkeypatch.context() as patch:
            patch.setattr(writer, "_apply_step", dying(apply_step))
            patch.setattr(writer, "_write_lock", dying(write_lock))
            try:
                repository.new(widest, "--amend")
            except Killed:
                return repository, True
        return repository, False

    whole, killed = run(1_000)
    assert not killed
    at = 0
    while True:
        repository, killed = run(at)
        if not killed:
            break
        if at > 0:  # before the first write there is nothing to complete
            output = repository.new(widest, "--amend").output
            assert "R417" in output
            run_printed(output, "inboxgen new", cwd=repository.root)
            assert repository.files() == whole.files(), at
        at += 1
    assert at == 11


def test_a_combined_edit_gets_one_downgrade_command(repository: Repository) -> None:
    assert repository.new(f"{WIDER}dead_letters: {{max_failures: 5}}\n").code == 0
    old = ", ".join((*lock(repository).earlier.between, lock(repository).head))
    output = repository.new(f"{WIDEST}dead_letters: {{max_failures: 5}}\n", "--amend").output
    new = ", ".join((*lock(repository).earlier.between, lock(repository).head))
    assert f"revisions {old} were replaced by {new}: " in output
    oldest = old.partition(",")[0]
    assert output.count("alembic downgrade") == output.count(f"alembic downgrade {step_before(oldest)}") == 1


def test_a_removed_revision_after_a_user_revision_is_not_called_replaced(repository: Repository) -> None:
    text = f"revision = 'own'\ndown_revision = '{lock(repository).head}'\n"
    (repository.root / "migrations/versions/own.py").write_text(text)
    assert repository.new(WIDER).code == 0
    removed = lock(repository).head
    output = repository.new(FIRST, "--amend").output
    assert "was removed" in output
    assert f"alembic downgrade {step_before(removed)}" in output
