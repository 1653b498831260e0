"""A switch of `uniqueness` in the edit that adds or removes a key column."""

import pytest

from tests.generator.changes.databases import except_on
from tests.generator.shared_tree import SharedTree
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [postgresql, sqlite, mysql, mariadb]\nconsumers: [credit]\n"
ONE_COLUMN = "key: {message_id: uuid}\n"
TWO_COLUMNS = "key: {message_id: uuid, source: {type: ascii(40), backfill: shop}}\n"
CONSTRAINT = "uniqueness: alternate-key\n"
DEAD_LETTERS = "dead_letters: {max_failures: 5}\n"
RENAME = "table: {name: markers, was: inbox}\n"


@except_on("mariadb")
def test_the_new_key_is_built_with_the_new_uniqueness(url, tmp_path):
    tree = SharedTree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC + ONE_COLUMN)
    first = tree.lock.head
    for edit in (TWO_COLUMNS + CONSTRAINT, ONE_COLUMN):
        tree.generate(spec=SPEC + edit)
        tree.migrate(url)
        tree.generate("--settled")
        tree.migrate(url, "upgrade head", "check", f"downgrade {first}", "upgrade head", "check")
    assert tree.revisions() == ["create_inbox", "add_source", "settle_source", "leave_out_source", "drop_source"]


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize(
    ("other", "listed", "edits"),
    [
        (
            DEAD_LETTERS,
            "adding or removing options or extra columns; adding a key column",
            [ONE_COLUMN + DEAD_LETTERS, TWO_COLUMNS + DEAD_LETTERS],
        ),
        (
            RENAME,
            "renaming or moving the table or its columns; adding a key column",
            [ONE_COLUMN + RENAME, TWO_COLUMNS + RENAME],
        ),
    ],
    ids=["dead_letters", "rename"],
)
def test_a_rejected_edit_lists_every_change_in_an_order_that_works(other, listed, edits, tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC + ONE_COLUMN)
    output = " ".join(tree.new(SPEC + TWO_COLUMNS + CONSTRAINT + other).output.split())
    assert f"cannot share one edit: changing `uniqueness`; {listed} why:" in output
    for edit in (ONE_COLUMN, *edits):
        tree.generate(spec=SPEC + CONSTRAINT + edit)
        tree.generate("--settled")
