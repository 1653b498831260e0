"""Two Git branches each change the schema, and the steps of R402 resolve their merge."""

import sys

import pytest

from inboxgen.model import FileKind
from tests.product.upgrades.trees import Tree
from tests.support.printed import commit_all, run_command, run_printed

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
OURS = "uniqueness: alternate-key\n"
THEIRS = "dead_letters: {max_failures: 5}\n"


def generated_paths(tree):
    return {entry.path for entry in tree.lock.entries if entry.kind != FileKind.USER_OWNED}


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_printed_steps_resolve_a_conflict_in_the_lock_file(tmp_path):
    tree = Tree(tmp_path / "my service")
    tree.root.mkdir()
    tree.generate("--init-alembic", spec=SPEC)
    commit_all(tmp_path)
    tree.generate(spec=SPEC + THEIRS)
    their_files = generated_paths(tree)
    commit_all(tmp_path)
    run_command("git branch theirs && git checkout -b ours HEAD~", cwd=tmp_path)
    tree.generate(spec=OURS + SPEC)
    our_revision = tree.lock.head
    commit_all(tmp_path)
    run_command("! git -c user.name=test -c user.email=test@example.com merge theirs", cwd=tmp_path)
    output = Tree(tmp_path).inboxgen("check").output
    assert "[R402]" in output

    run_printed(output, "git checkout", cwd=tmp_path)
    for path in their_files - generated_paths(tree):
        (tree.root / path).unlink()
    run_printed(output, "inboxgen new", cwd=tmp_path)

    assert tree.lock.earlier.head == our_revision
    assert tree.inboxgen("check").code == 0
