"""The printed commands lead from a missing or empty spec to a generated inbox."""

import re
from pathlib import Path

import pytest

from inboxgen.spec import load
from tests.support.printed import commit_all, printed_command, run_command, run_printed

SPEC = "my shop/orders.yaml"


@pytest.fixture(autouse=True)
def empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("option", ["", "--configure"])
@pytest.mark.parametrize("code", ["E101", "E114"])
def test_a_missing_or_empty_spec_leads_to_the_helps_own_text(inboxgen, code, option):
    path = Path("orders.yaml")
    if option == "--configure":
        run_command("alembic init migrations")
    if code == "E114":
        path.touch()
    answer = inboxgen("new", path.name)
    assert (answer.code, code in answer.err) == (2, True)

    shown = run_printed(answer.err, "inboxgen --help")
    path.write_text(shown.partition("Write orders.yaml:\n")[2].partition("\n\n")[0])
    run_printed(shown, "inboxgen new", option)

    assert load(path).standalone
    assert "message: OrderPaid" in Path("orders_inbox/handlers/credit.py").read_text()
    assert inboxgen("check").code == 0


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


@pytest.mark.combine("command", "name")
@pytest.mark.parametrize("command", ["new", "check"])
@pytest.mark.parametrize("name", ["", "inbox: orders\nruntime: none\n"])
def test_a_pasted_character_is_the_only_error_of_a_first_spec(inboxgen, command, name):
    path = Path("orders.yaml")
    text = f"{name}dialects: [sqlite]\nconsumers:\N{NO-BREAK SPACE}[credit]\n"
    path.write_text(text, encoding="utf-8")
    answer = inboxgen(command, path.name)
    assert re.findall(r"error\[(\w+)", answer.out + answer.err) == ["E118"]
    assert path.read_text(encoding="utf-8") == text

    path.write_text(text.replace("\N{NO-BREAK SPACE}", " "))
    assert inboxgen("new", path.name, "--init-alembic").code == 0
    assert load(path).standalone


@pytest.mark.parametrize("line", ["name: orders", "inbox:"])
def test_a_pasted_character_makes_no_other_fix_advise_inbox(inboxgen, line):
    Path("orders.yaml").write_text(f"{line}\ndialects: [sqlite]\nconsumers:\N{NO-BREAK SPACE}[a]\n", encoding="utf-8")
    answer = inboxgen("new", "orders.yaml")
    assert "E118" in answer.err
    assert "remove this line: `new`" in answer.err
    assert "write `inbox" not in answer.err
