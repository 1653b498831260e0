"""After a change of `package`, the printed steps keep Alembic and the generated test working."""

import re

import pytest

from tests.support.alembic_projects import write
from tests.support.printed import run_command
from tests.support.releases import Tree

SPEC = "inbox: orders\nruntime: none\nextras: []\ntransaction: caller\ndialects: [sqlite]\nconsumers: [credit]\n"


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path)
    write(tree.root, {"shop/__init__.py": ""})
    tree.generate("--init-alembic", spec=SPEC)
    return tree


def change_the_import(tree, output):
    ((path, old, new),) = re.findall(r"in (\S+) and your code: change the imports of `(.*)` to `(.*)`", output)
    env = tree.root / path
    env.write_text(env.read_text().replace(f"from {old}", f"from {new}"))


@pytest.mark.parametrize("options", [(), ("--configure",)])
def test_a_renamed_package_needs_one_edit_of_the_environment(tree, options, sqlite_url):
    output = tree.generate(*options, spec=f"{SPEC}package: shop/markers\n")
    assert output.count("env.py") == 1
    change_the_import(tree, output)
    tree.migrate(sqlite_url)
    assert tree.inboxgen("check").code == 0
    assert "Next:" not in tree.generate()


def test_the_generated_test_runs_with_the_printed_variable(tree, sqlite_url):
    tree.migrate(sqlite_url, "upgrade head")
    output = tree.generate(spec=f"{SPEC}package: shop/markers\n")
    (variable,) = re.findall(r"set (\w+) instead of ORDERS_INBOX_TEST_URL", output)
    variables = {variable: str(sqlite_url), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    assert re.search(r"\d+ passed in", run_command("pytest tests", cwd=tree.root, env=variables))


def test_a_move_into_another_package_keeps_the_variable(tree, sqlite_url):
    output = tree.generate(spec=f"{SPEC}package: shop/orders_inbox\n")
    assert "TEST_URL" not in output
    change_the_import(tree, output)
    tree.migrate(sqlite_url)


def test_a_move_that_keeps_the_import_name_has_no_steps(tree):
    assert "Next:" not in tree.generate(spec=f"{SPEC}package: src/orders_inbox\n")
