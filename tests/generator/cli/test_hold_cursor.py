"""`hold_cursor` changes the package, but not the schema."""

import pytest

from tests.support.repositories import Repository

SPEC = "inbox: orders\ndialects: [postgresql]\nconsumers: [credit]\n"


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_a_change_replaces_the_hold_and_adds_no_revision(runtime, tmp_path):
    repository, spec = Repository(tmp_path), f"{SPEC}runtime: {runtime}\n"
    repository.generate("--init-alembic", spec=spec)
    before = repository.files()
    assert "hold_cursor" not in (tmp_path / "orders.lock").read_text()

    repository.generate(spec=f"{spec}hold_cursor: false\n")
    after = repository.files()
    assert "hold_cursor=false" in (tmp_path / "orders.lock").read_text()
    holds = "orders_inbox/_core/holds"
    assert before.keys() - after.keys() >= {f"{holds}/postgresql.py"}
    assert after.keys() - before.keys() == {f"{holds}/checked.py", f"{holds}/postgresql_checked.py"}
    assert "CURSOR" not in (tmp_path / "golden/orders/postgresql/statements.sql").read_text()

    repository.generate(spec=spec)
    assert repository.files() == before
