"""A lock file shows which release wrote it, as the changelog describes."""

import re

import pytest

from inboxgen import __version__
from tests.support.archives import recorded_commits
from tests.support.pages import read_page
from tests.support.releases import CALLER, Tree, released_path

ENTRY = re.compile(r"^## ([\d.]+)\n\nCommit `(\w+)`(?:, with `(generator \w+))?", re.MULTILINE)
# Each release's commit, and the start of the line that identifies its lock files.
RELEASES = [
    (commit, generator or f"version {version}\n")
    for version, commit, generator in ENTRY.findall(read_page("../CHANGELOG.md"))
]


@pytest.mark.parametrize("release", recorded_commits())
def test_the_changelog_identifies_released_lock_files(release):
    locks = [path.read_text(encoding="utf-8") for path in released_path(release).glob("*/orders.lock")]
    matches = {commit for commit, start in RELEASES for lock in locks if f"\n{start}" in lock}
    assert matches == {release}


def test_regenerating_records_the_version(tmp_path):
    tree = Tree.copy_of(CALLER, tmp_path)
    tree.generate()
    path = tree.root / "orders.lock"
    line = f"\nversion {__version__}\n"
    assert line in path.read_text()
    # Another version alone does not make the tree stale.
    path.write_text(path.read_text().replace(line, "\nversion 0.3.9\n").replace(tree.lock.generator, "f" * 64))
    assert tree.inboxgen("check").code == 0
