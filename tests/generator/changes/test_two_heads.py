"""A rebase leaves the inbox's last revision and one of the application's with the same parent."""

import pytest

from inboxgen.repository.lock.file import parse_lock
from tests.generator.changes.case_steps import begin_case, copy_applied_case
from tests.generator.changes.cases import CASES
from tests.support.printed import run_printed
from tests.support.repositories import Repository

CASE = CASES["widen_key"]
VERSIONS = "migrations/versions"


@pytest.fixture
def rebased(tmp_path):
    repository = Repository(tmp_path)
    begin_case(repository, CASE)
    parent = head(repository)
    copy_applied_case(repository, CASE)
    (tmp_path / VERSIONS / "app.py").write_text(f"revision = 'app'\ndown_revision: str | None = '{parent}'\n")
    return repository


def head(repository):
    return parse_lock((repository.root / "orders.lock").read_text(encoding="utf-8"), "orders.lock").head


def test_the_warning_lasts_until_the_revision_is_amended(rebased):
    for command in ("check", "new"):
        answer = rebased.inboxgen(command, "orders.yaml")
        assert answer.code == 0
        assert "several heads" in answer.output
        assert "inboxgen new orders.yaml --amend" in answer.output

    assert "several heads" not in run_printed(answer.output, "inboxgen new", cwd=rebased.root)
    assert rebased.inboxgen("check").output == "orders.yaml: up to date\n"


def test_the_warning_annotates_the_revision_on_github(rebased):
    (path,) = rebased.root.glob(f"migrations/versions/{head(rebased)}_*.py")
    annotation = f"::warning file=migrations/versions/{path.name}::Alembic has several heads"
    assert annotation in rebased.inboxgen("check", "--format", "github").output


def test_the_printed_merge_ends_the_warning(rebased):
    run_printed(rebased.inboxgen("check").output, "alembic merge", cwd=rebased.root)
    assert rebased.inboxgen("check").output == "orders.yaml: up to date\n"


def test_merged_and_labelled_branches_get_no_warning(rebased):
    for lines in (f"down_revision = ('app', '{head(rebased)}')", "down_revision = 'app'\nbranch_labels = 'shop'"):
        (rebased.root / VERSIONS / "later.py").write_text(f"revision = 'later'\n{lines}\n")
        assert rebased.inboxgen("check").output == "orders.yaml: up to date\n"


def test_editing_the_parent_suggests_amend(rebased):
    (path,) = (rebased.root / VERSIONS).glob(f"{head(rebased)}*")
    original = path.read_text()
    path.write_text(original.replace("down_revision = ", "down_revision = 'app'  # "))

    output = rebased.inboxgen("check").output

    assert "R405" in output
    path.write_text(original)
    run_printed(output, "inboxgen new", "--amend", cwd=rebased.root)
    assert rebased.inboxgen("check").output == "orders.yaml: up to date\n"
