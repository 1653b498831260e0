"""A released project whose spec has a deleted key upgrades once the line that the error reports is deleted."""

import re
import shutil

import pytest

from inboxgen.model.extras import extras_of
from tests.support.deleted_keys import DELETED_LINE, without_deleted_keys
from tests.support.releases import Tree, find_released, recorded, released_tree

DELETED_KEY = re.compile("on_lock_timeout|scoped_sessions")


def test_every_such_lock_file_opens():
    specs = [spec for spec in find_released("*/orders.yaml") if DELETED_KEY.search(spec.read_text(encoding="utf-8"))]
    assert specs
    for spec in specs:
        inbox = Tree(spec.parent).lock.inbox
        assert (inbox.name, inbox.standalone, inbox.scoped_sessions) == ("orders", True, False), spec


# The first and the last release whose spec for each tree has such a key.
@pytest.mark.parametrize(
    "released",
    [
        recorded("0.8", "standalone_caller_unscoped"),
        recorded("0.22", "standalone_caller_unscoped"),
        recorded("0.8", "standalone_managed_unscoped"),
        recorded("0.22", "standalone_managed_unscoped"),
        recorded("0.17", "standalone_completed"),
        recorded("0.22", "standalone_completed"),
    ],
)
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
