"""`new` warns exactly when a field change invalidates stored fingerprints or results."""

from pathlib import Path

import pytest

from tests.support.repositories import Repository

SPEC = """\
inbox: orders
dialects: [sqlite]
messages:
  Credit: {account: text, amount: "decimal(18, 2)"}
  Receipt: {number: int, due: date?}
consumers:
  credit: {handles: Credit, fingerprint: [account, amount], result: Receipt}
"""
COMPARED = "the fingerprint fields of credit changed"
READ = "the fields of Receipt changed"
CHANGES = {
    "another list": ("[account, amount]", "[amount]", {COMPARED}),
    "all, which are the same": ("[account, amount]", "all", set()),
    "another order": ("[account, amount]", "[amount, account]", set()),
    "another precision": ("(18, 2)", "(20, 4)", set()),
    "another type": ("account: text", "account: uuid", {COMPARED}),
    "one more field beside them": ("account: text", "account: text, trace: text", set()),
    "a field of the result": ("number: int", "number: int, note: text", {READ}),
}


@pytest.mark.parametrize("change", CHANGES)
def test_new_warns_about_incompatible_markers(change: str, tmp_path: Path) -> None:
    repository = Repository(tmp_path)
    assert repository.new(SPEC, "--init-alembic").code == 0
    old, new, notes = CHANGES[change]
    changed = SPEC.replace(old, new)
    assert changed != SPEC
    answer = repository.new(changed)
    assert (answer.code, {note for note in (COMPARED, READ) if note in answer.output}) == (0, notes)
    assert repository.new(changed).output == "orders.yaml: up to date\n"
