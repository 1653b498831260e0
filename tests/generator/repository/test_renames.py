"""A generated revision is found by its id, so the user can name its file after Alembic's `file_template`."""

import pytest

from inboxgen.model import Migrations
from inboxgen.repository.plan import apply as writer
from inboxgen.repository.revisions.environment import find_environment
from inboxgen.repository.revisions.generated_revisions import generated_change
from tests.generator.repository.applications import SPEC, repository
from tests.support.alembic_projects import write
from tests.support.releases import KEY_CHANGE, Tree, find_released

FILES = {
    "alembic.ini": "[alembic]\nscript_location = db\npath_separator = space\nversion_locations = db/old db/new\n",
    "db/env.py": "from alembic import context\nimport orders_inbox\n",
}


def spec(width):
    return f"{SPEC}key: {{message_id: string({width})}}\n".replace("sqlite", "postgresql")


def revision_file(tree, revision_id=None):
    return tree.root / find_environment(tree.root, Migrations()).revisions[revision_id or tree.lock.head].path


def rename_head(tree, path):
    target = tree.root / path
    target.parent.mkdir(exist_ok=True)
    return revision_file(tree).rename(target)


def revision_paths(tree):
    return sorted(revision.path for revision in find_environment(tree.root, Migrations()).revisions.values())


@pytest.fixture
def tree(tmp_path):
    """A tree whose two revisions were renamed, and the second also moved."""
    tree = repository(tmp_path, FILES)
    tree.generate(spec=spec(100))
    rename_head(tree, "db/old/2026_01_05-create.py")
    tree.generate(spec=spec(200))
    rename_head(tree, "db/new/2026_02_09-widen.py")
    return tree


def test_renaming_changes_nothing_else(tree):
    before = tree.files()
    assert tree.inboxgen("check").code == 0
    assert tree.inboxgen("diff", "orders.yaml").code == 0
    assert "up to date" in tree.generate()
    assert tree.files() == before


def test_next_revision_goes_next_to_its_parent(tree):
    tree.generate(spec=spec(300))
    assert revision_file(tree).parent.name == "new"
    assert len(revision_paths(tree)) == 3
    assert tree.inboxgen("check").code == 0


def test_edit_is_detected_and_stays_accepted_after_another_rename(tree):
    file = revision_file(tree)
    file.write_text(f"{file.read_text()}EDITED = True\n")
    assert "db/new/2026_02_09-widen.py: error[R405]" in tree.inboxgen("check").output
    tree.generate("--accept", "db/new/2026_02_09-widen.py")
    rename_head(tree, "db/new/other.py")
    assert tree.inboxgen("check").code == 0
    assert "db/new/other.py: error[R420]" in tree.new(spec(300), "--amend").output


def test_amend_replaces_the_renamed_file(tree):
    assert "delete db/new/2026_02_09-widen.py" in tree.generate("--amend", spec=spec(300))
    assert revision_paths(tree) == sorted(["db/old/2026_01_05-create.py", f"db/old/{revision_file(tree).name}"])
    assert tree.inboxgen("check").code == 0


def test_amend_keeps_the_name_of_a_revision_that_keeps_its_id(tree):
    before = tree.files()
    assert "was regenerated" in tree.generate("--amend")
    assert tree.files() == before


def test_interrupted_run_is_completed_after_a_rename(tree, monkeypatch):
    write_lock = writer._write_lock
    with monkeypatch.context() as patch:
        patch.setattr(writer, "_write_lock", lambda plan, lock: lock.interrupted and write_lock(plan, lock))
        tree.generate(spec=spec(300))
    (pending,) = tree.lock.pending_revisions
    revision_file(tree, pending.revision).rename(tree.root / "db/new/third.py")
    tree.generate()
    assert revision_file(tree).name == "third.py"
    assert tree.inboxgen("check").code == 0


@pytest.mark.parametrize("reuses_id", [False, True])
def test_renamed_revisions_can_be_squashed(tree, reuses_id):
    squashed = tree.lock.head if reuses_id else "squashed"
    for path in revision_paths(tree):
        (tree.root / path).unlink()
    write(tree.root, {"db/old/all.py": f"revision = '{squashed}'\ndown_revision = None\n"})
    assert tree.inboxgen("check").code == 3
    tree.generate("--squashed")
    assert tree.lock.head == squashed
    assert tree.inboxgen("check").code == 0


def test_lost_lock_file_is_detected(tree):
    (tree.root / "orders.lock").unlink()
    assert "db/old/2026_01_05-create.py: error[R414]" in tree.new(spec(200)).output


def test_unrecorded_revision_is_detected_in_an_otherwise_unchanged_tree(tmp_path):
    tree = repository(tmp_path, FILES)
    tree.generate(spec=spec(100))
    before = tree.files()
    tree.generate(spec=spec(200))
    rename_head(tree, "db/old/merged.py")
    write(tmp_path, before)
    assert "db/old/merged.py: error[R421]" in tree.inboxgen("check").output


def test_released_revision_can_be_renamed(tmp_path):
    tree = Tree.copy_of(KEY_CHANGE, tmp_path)
    rename_head(tree, "migrations/versions/0002.py")
    tree.generate()
    assert tree.inboxgen("check").code == 0


def test_released_revisions_are_recognized():
    paths = find_released("*/migrations/versions/*_orders_*.py")
    assert paths
    for path in paths:
        assert generated_change(path.read_text(), "orders") == path.stem.split("_", 2)[2].replace("_", " ")
        assert not generated_change(path.read_text(), "order")


@pytest.mark.parametrize(("line", "change"), [("Generated by inboxgen.", "create inbox"), ("By the user.", "")])
def test_title_alone_does_not_make_a_revision_generated(line, change):
    assert generated_change(f'"""orders: create inbox\n\n{line}\n"""\n', "orders") == change
