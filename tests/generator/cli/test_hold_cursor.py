"""`hold_cursor` changes the package, but not the schema."""

import pytest

from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [postgresql]\nconsumers: [credit]\n"


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_a_change_replaces_the_hold_and_adds_no_revision(runtime, tmp_path):
    tree, spec = Tree(tmp_path), f"{SPEC}runtime: {runtime}\n"
    tree.generate("--init-alembic", spec=spec)
    before = tree.files()
    assert "hold_cursor" not in (tmp_path / "orders.lock").read_text()

    tree.generate(spec=f"{spec}hold_cursor: false\n")
    after = tree.files()
    assert "hold_cursor=false" in (tmp_path / "orders.lock").read_text()
    core = "orders_inbox/_core/claims"
    assert before.keys() - after.keys() >= {f"{core}/postgresql_hold.py"}
    assert after.keys() - before.keys() == {f"{core}/checked_hold.py", f"{core}/postgresql_cursorless_hold.py"}
    assert "CURSOR" not in (tmp_path / "golden/orders/postgresql/statements.sql").read_text()
    schema = "golden/orders/postgresql/schema.sql"
    assert ["GRANT SELECT, INSERT, DELETE" in files[schema] for files in (before, after)] == [False, True]

    tree.generate(spec=spec)
    assert tree.files() == before
