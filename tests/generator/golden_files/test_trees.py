"""The snapshots in golden/ and tests/snapshots/ match what the examples and the example changes generate."""

import shutil

import pytest

from tests.generator.golden_files.reselect import select
from tests.generator.golden_files.shared_sql import INDEX, find_links, parse_index, render_index
from tests.generator.golden_files.snapshots import (
    AS_DIFF,
    IN_SHOWCASE,
    IN_SNAPSHOTS,
    check_snapshot,
    check_statements,
    current_links,
    selected_paths,
    snapshot,
)
from tests.generator.golden_files.statements import render_statements
from tests.support.golden import SHOWCASE, SNAPSHOTS, Golden
from tests.support.repositories import Repository
from tests.support.trees import SPEC_PATHS, tree

# Together, the trees in golden/ have the SQL of every dialect.
FAST_TREES = [pytest.param(name, marks=pytest.mark.tier("fast")) for name in IN_SHOWCASE]


@pytest.mark.parametrize("name", [*FAST_TREES, *IN_SNAPSHOTS])
def test_snapshot(name, golden):
    files = snapshot(name)
    selected = {path.removeprefix(f"{name}/") for path in selected_paths() if path.startswith(f"{name}/")}
    assert selected <= files.keys(), "a selected file is gone: run tests.generator.golden_files.reselect"
    # With the stored index, testing one example does not generate the others.
    links = current_links() if golden.update else parse_index(golden.read_file(INDEX))
    check_snapshot(golden, name, files, links)


@pytest.mark.tier("fast")
def test_diff_of_an_added_column(golden, tmp_path):
    project = Repository(shutil.copytree(tree("orders"), tmp_path / "orders"))
    shutil.copy(SPEC_PATHS[AS_DIFF], project.root / "orders.yaml")
    Golden(golden.update, SHOWCASE).check_file(f"{AS_DIFF}.diff", project.inboxgen("diff", "orders.yaml").output)


def test_the_index_lists_exactly_the_repeated_sql(golden):
    golden.check_file(INDEX, render_index(current_links()))


def test_statements(golden):
    check_statements(golden)


def test_statement_is_stored_once_for_each_dialect_with_its_trees():
    claim, read = "-- Claim\nINSERT INTO {}_markers;", "-- Read\nSELECT 1;"
    files = {
        "first/sqlite/statements.sql": f"{claim.format('first')}\n\n{read}\n",
        "second/sqlite/statements.sql": f"{claim.format('second')}\n",
        "second/mysql/statements.sql": f"{read}\n",
    }

    stored = {name: text.strip().split("\n\n")[1:] for name, text in render_statements(files).items()}

    assert stored == {
        "sqlite.sql": [f"-- Used by: first, second\n{claim.format('<INBOX>')}", f"-- Used by: first\n{read}"],
        "mysql.sql": [f"-- Used by: second\n{read}"],
    }


def test_shared_sql_may_differ_only_in_its_own_name_and_revision_id(tmp_path):
    first_path, second_path = "0001_aaaaaaaaaaaa_drop.sql", "0001_bbbbbbbbbbbb_drop.sql"
    first = "DROP TABLE first_outbox; -- aaaaaaaaaaaa"
    second = "DROP TABLE second_outbox; -- bbbbbbbbbbbb"
    links = find_links({f"first/{first_path}": first, f"second/{second_path}": second})
    check_snapshot(Golden(True, tmp_path), "first", {first_path: first}, links)

    golden = Golden(False, tmp_path)
    check_snapshot(golden, "second", {second_path: second}, links)
    for right, wrong in (("DROP", "TRUNCATE"), ("second", "first"), ("b" * 12, "a" * 12)):
        with pytest.raises(AssertionError, match="differs from first/"):
            check_snapshot(golden, "second", {second_path: second.replace(right, wrong)}, links)


def test_mariadb_shares_the_sql_of_mysql_only_with_its_own_collation():
    mysql = {"first/mysql/schema.sql": "COLLATE utf8mb4_0900_bin"}
    assert find_links(mysql | {"first/mariadb/schema.sql": "COLLATE utf8mb4_nopad_bin"})
    assert not find_links(mysql | {"first/mariadb/schema.sql": "COLLATE utf8mb4_0900_bin"})


def test_every_snapshot_has_an_example():
    folders = (*SNAPSHOTS.glob("*/"), *SNAPSHOTS.glob("changes/*/"))
    names = {path.relative_to(SNAPSHOTS).as_posix() for path in folders}
    assert names <= {*IN_SNAPSHOTS, "invalid", "changes", "explained", "statements"}
    assert {path.name for path in SHOWCASE.iterdir()} == {*IN_SHOWCASE, f"{AS_DIFF}.diff", "README.md"}


def test_selection_covers_what_the_whole_trees_miss():
    coverage = {"smallest/a.py": {"1"}, "w/a.py": {"1", "2"}, "x/a.py": {"2", "3"}, "y/a.py": {"4"}, "z/a.py": {"4"}}
    assert select(coverage, previous={"z/a.py"}) == ["x/a.py", "z/a.py"]


def test_a_failed_snapshot_shows_its_diff(tmp_path):
    Golden(True, tmp_path).check("tree", {"schema.sql": "same\nold\n"})
    golden = Golden(False, tmp_path)
    with pytest.raises(AssertionError, match=r" same\n-old\n\+new\n"):
        golden.check("tree", {"schema.sql": "same\nnew\n"})
    with pytest.raises(AssertionError, match=r" same\n-old\n\+new\n"):
        golden.check_file("tree/schema.sql", "same\nnew\n")
