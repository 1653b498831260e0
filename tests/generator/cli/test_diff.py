import re
from pathlib import Path

import pytest

from tests.generator.cli.conftest import Run
from tests.generator.cli.git import git
from tests.support.fake_product import rewrite


@pytest.fixture
def changed(project: Path, inboxgen: Run) -> Path:
    inboxgen("new", "orders.yaml", "--init-alembic")
    rewrite(project / "orders.yaml", columns="id extra", consumers="email refund")
    return project


def test_sql_comes_first_then_revisions(changed: Path, inboxgen: Run) -> None:
    answer = inboxgen("diff", "orders.yaml")
    paths = re.findall(r"^\+\+\+ b/(\S+)", answer.out, re.MULTILINE)
    assert answer.code == 1
    assert [path.rpartition(".")[2] for path in paths[:3]] == ["sql", "sql", "py"]
    assert paths[2].startswith("migrations/versions/")
    assert "-COLUMNS = 'id'\n+COLUMNS = 'id extra'\n" in answer.out


def test_diff_can_be_applied_as_a_patch(changed: Path, inboxgen: Run) -> None:
    patch = inboxgen("diff", "orders.yaml").out
    git("apply", "-", stdin=patch)
    assert (changed / "orders_inbox" / "models.py").read_text() == "COLUMNS = 'id extra'\n"
    assert not re.search(r"^\+\+\+ b/orders_inbox/", inboxgen("diff", "orders.yaml").out, re.MULTILINE)


def test_stat_counts_changed_lines(changed: Path, inboxgen: Run) -> None:
    answer = inboxgen("diff", "orders.yaml", "--stat")
    assert answer.code == 1
    assert re.search(r"^ orders_inbox/models\.py +\| \+1 -1$", answer.out, re.MULTILINE)
    assert answer.out.endswith(" files changed, 7 added, 3 removed\n")


def test_up_to_date_tree_prints_nothing(changed: Path, inboxgen: Run) -> None:
    inboxgen("new", "orders.yaml")
    answer = inboxgen("diff", "orders.yaml")
    assert (answer.code, answer.out, answer.err) == (0, "", "")


def test_color_needs_a_terminal_and_can_be_disabled(
    changed: Path, inboxgen: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert "\x1b" not in inboxgen("diff", "orders.yaml").out
    monkeypatch.setattr("inboxgen.cli.commands.diff.has_color", lambda err=False: True)
    assert "\x1b[32m+COLUMNS = 'id extra'\x1b[0m" in inboxgen("diff", "orders.yaml").out


def test_missing_final_newline_is_marked() -> None:
    from inboxgen.repository.plan.diff import _lines, _with_end_marks

    assert _lines("a\nb") == ["a\n", "b"]
    assert list(_with_end_marks(iter(["+a\n", "+b"]))) == ["+a", "+b", "\\ No newline at end of file"]
