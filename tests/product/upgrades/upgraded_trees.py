"""Released trees that the checkout has regenerated. Each is built once in a test run, so do not modify it."""

import re
import shutil
from functools import partial

from tests.support.library import install_runtime
from tests.support.releases import Tree
from tests.support.shared_folders import shared_folder


def upgraded(released, *runtimes):
    """Return a released tree that was regenerated with its own spec, or else with each of the `runtimes` in turn."""
    name = "-".join([released.replace("/", "-"), *runtimes])
    build = partial(_switch_runtime, released, runtimes) if runtimes else partial(_upgrade, released)
    return Tree(shared_folder(f"upgraded/{name}", build) / "tree")


def editable(tree, folder):
    """Return a copy of a shared tree."""
    return Tree(shutil.copytree(tree.root, folder / "tree", symlinks=True))


def regenerate(tree):
    """Regenerate a released tree, and check that this adds at most an upgrade revision to the history."""
    lock = tree.lock
    files = tree.files()
    protected = {entry.path: files[entry.path] for entry in lock.entries if entry.kind != "derived"}
    revisions = tree.revisions()
    output = tree.generate()
    new_lock = tree.lock
    if lock.features.upgraded:  # 0.3 has every schema upgrade so far.
        assert (tree.revisions(), new_lock.head) == (revisions, lock.head)
    else:
        assert "Migrate first" in output
        assert tree.revisions() == [*revisions, "upgrade_schema"]
    assert protected.items() <= tree.files().items()
    assert new_lock.unsettled == lock.unsettled
    assert tree.inboxgen("check").code == 0


def change_runtime(tree, runtime):
    other_settings = re.sub(r"(?m)^runtime: .*\n", "", tree.spec)
    tree.generate(spec=f"{other_settings}runtime: {runtime}\n")
    if runtime == "library" and not (tree.root / "inboxgen_runtime").exists():
        install_runtime(tree.root)


def _upgrade(released, folder):
    regenerate(Tree.copy_of(released, folder))


def _switch_runtime(released, runtimes, folder):
    *earlier, runtime = runtimes
    tree = editable(upgraded(released, *earlier), folder) if earlier else Tree.copy_of(released, folder)
    change_runtime(tree, runtime)
