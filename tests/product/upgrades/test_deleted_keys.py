"""A released project whose spec has a deleted key upgrades once the line that the error reports is deleted."""

import re
import shutil

import pytest

from inboxgen.model.extras import extras_of
from tests.support.deleted_keys import DELETED_LINE, without_deleted_keys
from tests.support.releases import COMMITS, Tree, oldest_and_latest, recorded, released_path, released_tree

DELETED_KEY = re.compile("on_lock_timeout|scoped_sessions")
TREES = [
    recorded(version, spec.parent.name)
    for version, commit in COMMITS.items()
    for spec in sorted(released_path(commit).glob("*/orders.yaml"))
    if DELETED_KEY.search(spec.read_text(encoding="utf-8"))
]


@pytest.mark.parametrize("released", TREES)
def test_the_lock_file_opens(released):
    inbox = Tree(released_path(released)).lock.inbox
    assert (inbox.name, inbox.standalone, inbox.scoped_sessions) == ("orders", True, False)


@pytest.mark.parametrize("released", oldest_and_latest(TREES))
def test_deleting_the_reported_line_keeps_the_package_and_the_history(released, tmp_path):
    tree = Tree(shutil.copytree(released_tree(released), tmp_path / "tree"))
    files, lock = tree.files(), tree.lock
    rejected = tree.inboxgen("regenerate")
    assert (rejected.code, tree.files()) == (2, files)
    (line,) = re.findall(r"orders\.yaml:(\d+):\d+: error", rejected.output)
    assert DELETED_LINE.match(tree.spec.splitlines(keepends=True)[int(line) - 1])
    (tree.root / "orders.yaml").write_text(without_deleted_keys(tree.spec), encoding="utf-8")
    assert [tree.inboxgen(command).code for command in ("regenerate", "check")] == [0, 0]
    assert (tree.lock.head, tree.lock.standalone) == (lock.head, True)
    assert extras_of(tree.lock.inbox) == extras_of(lock.inbox)
