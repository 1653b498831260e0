"""Release 0.24 has most of the runtime in other folders. An upgrade leaves none, and groups errors as before."""

import compileall

import pytest

from tests.product.upgrades.programs import run, store_errors
from tests.support.library import install_runtime
from tests.support.releases import Tree, recorded, released_path

KINDS = [
    "all_tables",
    "caller",
    "outbox",
    "shop_worker",
    "standalone_batch",
    "standalone_managed_async",
    "webhook_worker",
]


@pytest.mark.parametrize("kind", KINDS)
def test_no_old_file_or_folder_remains_and_no_revision_is_written(kind, tmp_path):
    tree = Tree.copy_of(recorded("0.24", kind), tmp_path)
    package = tree.root / "orders_inbox"
    compileall.compile_dir(package, quiet=1)  # as running the application does
    before = (tree.lock.head, tree.revisions())

    tree.generate()

    assert (tree.lock.head, tree.revisions()) == before
    listed = {tree.root / entry.path for entry in tree.lock.entries}
    found = {path for path in package.glob("_core/**/*") if "__pycache__" not in path.parts}
    assert {path for path in found if path.is_file()} - listed == set()
    assert {path for path in found if path.is_dir()} - {path.parent for path in listed} == set()


@pytest.mark.parametrize("kind", ["all_tables", "library"])
def test_the_summary_counts_old_and_new_rows_of_an_error_together(kind, sqlite_url, tmp_path):
    old, new = (Tree.copy_of(recorded("0.24", kind), tmp_path / name) for name in ("old", "new"))
    if kind == "library":
        install_runtime(old.root, source=released_path(recorded("0.24", "runtime")))
        install_runtime(new.root)
    old.migrate(sqlite_url, "upgrade head")
    counts = run(store_errors, old.root, sqlite_url, "old")
    assert list(counts.values()) == [1] * 5

    new.generate()

    assert run(store_errors, new.root, sqlite_url, "new") == dict.fromkeys(counts, 2)
