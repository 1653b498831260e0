"""The printed commands lead from a missing or empty spec to a generated inbox."""

from pathlib import Path

import pytest

from inboxgen.spec import load
from tests.support.printed import commit_all, printed_command, run_command, run_printed

SPEC = "my shop/orders.yaml"


@pytest.fixture(autouse=True)
def empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_missing_spec_is_created_and_generated(inboxgen):
    answer = inboxgen("new", SPEC)
    assert answer.code == 2
    assert "E101" in answer.err
    created = run_printed(answer.err, "mkdir", "inboxgen init")
    run_printed(created, "inboxgen new")
    assert inboxgen("check").code == 0


def test_missing_spec_in_an_existing_directory(inboxgen):
    run_printed(inboxgen("new", "my orders.yaml").err, "inboxgen init")
    assert load(Path("my orders.yaml")).standalone


def test_empty_spec_is_replaced(inboxgen):
    path = Path("my orders.yaml")
    path.touch()
    answer = inboxgen("new", path.name)
    assert "E114" in answer.err
    assert "delete the file" in answer.err
    path.unlink()
    run_printed(answer.err, "inboxgen init")
    assert load(path).standalone


def test_existing_spec_is_generated_then_restored_then_renamed(inboxgen):
    path = Path(SPEC)
    path.parent.mkdir()
    path.write_text("inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n")
    answer = inboxgen("init", SPEC)
    assert "R413" in answer.err
    run_printed(answer.err, "inboxgen new")
    commit_all()

    path.unlink()
    run_printed(inboxgen("new", SPEC).err, "git restore")
    assert inboxgen("check").code == 0

    path.rename(path.with_stem("sales"))
    run_command(printed_command(inboxgen("new", SPEC).err, "git mv").replace("NEW", "sales"))
    assert inboxgen("regenerate").code == 0
