"""In a copy of the project without `.git`, the errors name that cause, and their fix works."""

import shutil

import pytest

from tests.generator.repository.histories import STANDALONE, application
from tests.support.alembic_projects import write
from tests.support.printed import run_printed
from tests.support.releases import Tree


@pytest.mark.parametrize(("settings", "code"), [("", "R412"), ("package: ../orders_inbox\n", "E324")])
def test_the_error_names_the_missing_git_directory(tmp_path, sqlite_url, settings, code):
    tree = application(tmp_path, sqlite_url)
    write(tmp_path, {"shop/orders.yaml": STANDALONE + settings})
    assert tree.inboxgen("new", "shop/orders.yaml", "--configure").code == 0
    shutil.rmtree(tmp_path / ".git")
    with (tmp_path / "shop/orders.yaml").open("a") as spec:
        spec.write("# An unchanged spec may not be read at all.\n")

    answer = tree.inboxgen("check")
    assert code in answer.output
    assert "--init-alembic" not in answer.output

    run_printed(answer.output, "mkdir", cwd=tmp_path)
    assert tree.inboxgen("check").output == "shop/orders.yaml: up to date\n"


def test_a_new_project_without_git_is_told_to_create_an_environment(tmp_path):
    write(tmp_path, {"orders.yaml": STANDALONE, "app.py": ""})
    answer = Tree(tmp_path).inboxgen("new", "orders.yaml")
    assert "--init-alembic" in answer.output
    assert ".git" not in answer.output
