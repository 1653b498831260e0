"""Which generated files have a snapshot, and whether it is in golden/ or in tests/snapshots/."""

import re
from collections.abc import Iterable, Mapping
from functools import cache

from inboxgen.runtime.version import exact_version
from tests.generator.changes.trees import ALL_TREES, named_tree
from tests.generator.golden_files import statements
from tests.generator.golden_files.shared_sql import comparable, find_links
from tests.support.golden import SHOWCASE, SNAPSHOTS, Golden
from tests.support.trees import EXAMPLES, text_files

# golden/ is for reading, so it has only these trees, and shares none of their files.
IN_SHOWCASE = ("orders", "unique_index", "unique_constraint", "rabbitmq")
# golden/ has this tree as its difference from `orders`.
AS_DIFF = "orders-add_column"
IN_SNAPSHOTS = tuple(name for name in ALL_TREES if name not in (*IN_SHOWCASE, AS_DIFF))
WITH_FOLDER = (*IN_SHOWCASE, *IN_SNAPSHOTS)
# `no_extras` is the standalone package for PostgreSQL alone.
WHOLE_TREES = (*IN_SHOWCASE, "no_extras", "smallest", "three_consumers")
# The generator writes most of a revision without templates, so covering their branches would keep too few.
WITH_REVISIONS = ("changes/three_consumers", "changes/scaling", "existing_table")
# The other examples' first migrations repeat these or their own schema.sql, as test_first_migrations.py checks.
WITH_FIRST_MIGRATION = (
    *WHOLE_TREES,
    "ascii_key",
    "custom_names",
    "dead_letters",
    "ef_core",
    "fields",
    "github_flask",
    "github_worker",
    "ignore_older",
    "outbox",
    "outbox_async",
    "schema",
    "sql_files_only",
    "webhook",
)
# These folders keep even the SQL that another example repeats, so that it can be read beside their Python files.
WITH_OWN_SQL = tuple(name for name in (*WHOLE_TREES, *WITH_REVISIONS) if name not in IN_SHOWCASE)
FIRST_MIGRATION = ("_create_inbox.sql", "_create_inbox.down.sql")
CORE = "/_core/"
SQL_FOLDER = re.compile(r"\bgolden/\w+/")
SELECTION = SNAPSHOTS / "selection.txt"


def check_snapshot(golden: Golden, name: str, files: Mapping[str, str], links: Mapping[str, str]) -> None:
    """Compare `files` with the tree's folder, and those in `links` with the SQL that they share."""
    if name in IN_SHOWCASE:
        Golden(golden.update, SHOWCASE).check(name, files)
        return
    own = {}
    for path, text in files.items():
        if path.endswith(statements.FILE_NAME):
            continue  # `check_statements` compares these.
        full_path = f"{name}/{path}"
        stored = links.get(full_path)
        if stored is None:
            own[path] = text
        elif not golden.update:
            expected = comparable(stored, golden.read_file(stored))
            assert comparable(full_path, text) == expected, f"{full_path} differs from {stored}"
    golden.check(name, own)


def check_statements(golden: Golden) -> None:
    """Compare the statements of every tree outside golden/ with the files that list each of them once."""
    files = {path: text for path, text in _files_of(IN_SNAPSHOTS).items() if path.endswith(statements.FILE_NAME)}
    golden.check(statements.FOLDER, statements.render_statements(files))


def _files_of(names: Iterable[str]) -> dict[str, str]:
    return {f"{name}/{path}": text for name in names for path, text in sorted(snapshot(name).items())}


@cache
def current_links() -> dict[str, str]:
    """Generate every tree, and link its repeated SQL to the file to store."""
    files = _files_of((*WITH_OWN_SQL, *IN_SNAPSHOTS))
    files = {path: text for path, text in files.items() if not path.endswith(statements.FILE_NAME)}
    kept = tuple(f"{name}/" for name in WITH_OWN_SQL)
    return {path: stored for path, stored in find_links(files).items() if not path.startswith(kept)}


@cache
def snapshot(name: str) -> dict[str, str]:
    """Return the expected content of the tree's folder by path, including the SQL that it shares.

    A partial snapshot has the SQL, except a repeated first migration, and the files in the selection.
    No snapshot has the folder `_core`. In a whole tree that has one, `core.txt` lists its modules.
    """
    tree = text_files(named_tree(name))
    files = {path: text for path, text in tree.items() if not path.endswith(".lock") and CORE not in path}
    # The snapshot is already in a folder of its own, so its SQL does not repeat that prefix.
    files = {SQL_FOLDER.sub("", path): text for path, text in files.items()}
    # Every change to the runtime changes its version.
    files = {path: text.replace(exact_version(), "RELEASE+hHASH") for path, text in files.items()}
    if name in WHOLE_TREES:
        copies = sorted(path.partition(CORE)[2] for path in tree if CORE in path and path.endswith(".py"))
        return files | ({"core.txt": "".join(f"{path}\n" for path in copies)} if copies else {})
    if name in EXAMPLES and name not in WITH_FIRST_MIGRATION:
        files = {path: text for path, text in files.items() if not path.endswith(FIRST_MIGRATION)}
    selection = set(selected_paths())
    if name in WITH_REVISIONS:
        selection |= {f"{name}/{path}" for path in files if "/versions/" in path}
    return {
        path: text for path, text in files.items() if path.endswith((".sql", ".txt")) or f"{name}/{path}" in selection
    }


def selected_paths() -> list[str]:
    """Return the Python files that were chosen for template coverage, relative to tests/snapshots/."""
    return [line for line in SELECTION.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
