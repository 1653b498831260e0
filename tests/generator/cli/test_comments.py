"""Regenerating never discards a user's comment silently, and never mistakes formatting for a comment."""

import re
from dataclasses import replace

import black
import pytest

from inboxgen import targets
from tests.support.releases import COLUMN_RENAME, TABLE_RENAME, Tree
from tests.support.tree_copies import copy_generated

SPEC = "inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [credit]\n"
CHANGED = SPEC + "api: async\n"
RUNTIME = "orders_inbox/runtime.py"
COMMENT = "# Reviewed for the audit."


@pytest.fixture
def tree(tmp_path):
    copy_generated(tmp_path, (SPEC, "--init-alembic"))
    return Tree(tmp_path)


def append_comment(path):
    path.write_text(f"{path.read_text()}{COMMENT}\n")


def add_inline_comment(path):
    path.write_text(re.sub(r"(?m)^from \S+ import \w+$", rf"\g<0>  {COMMENT}", path.read_text(), count=1))


def reformat(path):
    formatted = black.format_str(path.read_text(), mode=black.Mode(line_length=60))
    assert formatted != path.read_text()
    path.write_text(formatted)


def assert_rejected(tree, code, spec, *arguments):
    before = tree.files()
    answer = tree.new(spec, *arguments)
    assert answer.code == 3
    assert code in answer.output
    assert tree.files() == before | {"orders.yaml": spec}


@pytest.mark.parametrize("add_comment", [append_comment, add_inline_comment])
def test_a_comment_is_kept_until_force(tree, add_comment):
    add_comment(tree.root / RUNTIME)
    reformat(tree.root / RUNTIME)
    assert tree.inboxgen("check").code == 0
    tree.generate(spec=SPEC.replace("credit", "credit, email"))
    assert COMMENT in tree.files()[RUNTIME]

    assert_rejected(tree, "R406", CHANGED)
    tree.generate("--force")
    assert COMMENT not in tree.files()[RUNTIME]


def test_a_commented_file_is_not_deleted(tree):
    tree.generate(spec=SPEC + "telemetry: true\n")
    append_comment(tree.root / "orders_inbox/telemetry.py")
    assert_rejected(tree, "R408", SPEC)


def test_a_commented_revision_is_not_amended(tree):
    (revision,) = tree.root.glob("migrations/versions/*.py")
    append_comment(revision)
    assert_rejected(tree, "R420", SPEC + "table: markers\n", "--amend")


def test_outdated_generated_comments_are_not_edits(tmp_path, monkeypatch):
    render_tree = targets.render_tree

    def render_with_comment(*arguments, **options):
        rendered = render_tree(*arguments, **options)
        files = {file.path: file for file in rendered.files}
        files[RUNTIME] = replace(files[RUNTIME], text=files[RUNTIME].text + "# From an older template.\n")
        return replace(rendered, files=tuple(files.values()))

    tree = Tree(tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr("inboxgen.pipeline.planning.render_tree", render_with_comment)
        tree.generate("--init-alembic", spec=SPEC)
    reformat(tree.root / RUNTIME)
    tree.generate(spec=SPEC + "\n")
    assert "warning" not in tree.generate(spec=CHANGED)
    assert "older template" not in tree.files()[RUNTIME]


def test_a_lock_file_without_comment_hashes_gains_them(tree):
    lock = tree.root / "orders.lock"
    expected = tree.lock.entry(RUNTIME)
    lock.write_text(re.sub(r"(/\w{16})/\w{16} ", r"\1 ", lock.read_text()))
    assert tree.lock.entry(RUNTIME) != expected
    tree.generate(spec=SPEC + "\n")
    assert tree.lock.entry(RUNTIME) == expected
    assert tree.inboxgen("check").code == 0


def test_a_comment_in_a_tree_with_only_text_hashes_is_detected(tmp_path):
    tree = Tree.copy_of(COLUMN_RENAME, tmp_path)
    append_comment(tree.root / RUNTIME)
    assert_rejected(tree, "R406", tree.spec)


def test_a_comment_in_a_tree_without_comment_hashes_is_listed_before_it_is_removed(tmp_path):
    tree = Tree.copy_of(TABLE_RENAME, tmp_path)
    add_inline_comment(tree.root / RUNTIME)
    assert COMMENT in tree.generate("--dry-run")
    assert COMMENT in tree.generate()


def test_a_reformatted_released_tree_is_updated_and_lists_removed_comments(tmp_path):
    tree = Tree.copy_of(TABLE_RENAME, tmp_path)
    append_comment(tree.root / RUNTIME)
    reformat(tree.root / RUNTIME)
    assert COMMENT in tree.generate("--dry-run")
    assert COMMENT in tree.generate()
    assert tree.inboxgen("check").code == 0
