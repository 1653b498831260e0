"""After a change of `package`, the printed steps keep Alembic and the generated test working."""

import re

import pytest

from inboxgen.repository.configure.old_import import change_import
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
    ((path, old, new),) = re.findall(r"in (\S+\.py)(?: and your code)?: change the imports of `(.*)` to `(.*)`", output)
    env = tree.root / path
    env.write_text(env.read_text().replace(f"from {old}", f"from {new}"))


def test_a_renamed_package_needs_one_edit_of_the_environment(tree, sqlite_url):
    output = tree.generate(spec=f"{SPEC}package: shop/markers\n")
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


def environment(tree):
    return (tree.root / "migrations/env.py").read_text()


@pytest.mark.parametrize("package", ["shop/markers", "shop/orders_inbox", "orders_inbox/orders_inbox"])
@pytest.mark.parametrize("earlier_packages", [(), ("{package}",), ("interim", "{package}")])
def test_configure_changes_only_the_module_of_the_import(tree, package, earlier_packages, sqlite_url):
    before = environment(tree)
    module = package.replace("/", ".")
    for earlier in earlier_packages:
        import_name = earlier.format(package=module)
        tree.generate(spec=f"{SPEC}package: {earlier.format(package=package)}\nimport_name: {import_name}\n")
    output = tree.generate("--configure", spec=f"{SPEC}package: {package}\nimport_name: {module}\n")
    assert "update migrations/env.py\n" in output
    assert output.count("env.py") == 1
    assert environment(tree) == before.replace("from orders_inbox.models", f"from {module}.models") != before
    tree.migrate(sqlite_url)
    assert tree.inboxgen("check").output == tree.generate("--configure") == "orders.yaml: up to date\n"


def test_check_and_a_later_run_advise_the_same_edit_and_no_second_wrapper(tree, sqlite_url):
    tree.generate(spec=f"{SPEC}package: shop/markers\n")
    checked = tree.inboxgen("check")
    assert checked.code == 1
    assert "fix: change the imports of `orders_inbox` to `shop.markers`\n" in checked.output
    output = tree.generate()
    assert "with_markers" not in output + checked.output
    change_the_import(tree, output)
    tree.migrate(sqlite_url)
    assert tree.inboxgen("check").code == 0


def test_another_inbox_can_take_the_old_name(tree):
    tree.generate("--configure", spec=f"{SPEC}package: shop/markers\n")
    other = SPEC.replace("orders", "bills") + "package: orders_inbox\ntable: bills\n"
    write(tree.root, {"bills.yaml": other})
    assert tree.inboxgen("new", "bills.yaml", "--configure").code == 0
    both = environment(tree)
    tree.generate("--configure")
    assert environment(tree) == both


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("import old.models  # noqa: F401\n", "import shop.new.models as new_models  # noqa: F401\n"),
        ("import old.models as tables\n", "import shop.new.models as tables\n"),
        ("def run():\n    from old import models\n", "def run():\n    from shop.new import models\n"),
        (
            "from older.models import a\nfrom old.models import b\n",
            "from older.models import a\nfrom shop.new.models import b\n",
        ),
        ("import old.models  # noqa: F401\nold.models.Base\n", "import old.models  # noqa: F401\nold.models.Base\n"),
    ],
)
def test_a_changed_import_renames_no_variable_in_use(before, after):
    assert change_import(before, "old", "shop.new") == after


@pytest.mark.parametrize(
    "statement",
    [
        "import old as inbox",
        "from old.column_types import Key",
        "from old import MessageKey, Marker",
        "from old import (\n    column_types,\n    models as tables,\n)",
    ],
)
def test_an_import_of_the_inbox_is_changed(statement):
    assert change_import(statement, "old", "shop.new") == statement.replace("old", "shop.new")


@pytest.mark.parametrize(
    "statement",
    [
        "import old.db as db",
        "from old.db import Base",
        "from old.bills.models import with_inbox",
        "from old import db as models",
        "from old import db, models",
    ],
)
def test_an_import_of_other_code_is_kept(statement):
    assert change_import(statement, "old", "shop.new") == statement


def test_configure_keeps_the_import_of_a_module_that_stays(tree, sqlite_url):
    before = f"{environment(tree)}from orders_inbox.db import OWN\n"
    write(tree.root, {"orders_inbox/db.py": "OWN = True\n", "migrations/env.py": before})
    tree.generate("--configure", spec=f"{SPEC}package: shop/markers\n")
    assert environment(tree) == before.replace("orders_inbox.models", "shop.markers.models")
    tree.migrate(sqlite_url)


def test_regenerate_names_the_spec_above_each_list_of_steps(tree):
    bills = SPEC.replace("orders", "bills") + "table: bills\n"
    write(tree.root, {"bills.yaml": bills})
    assert tree.inboxgen("new", "bills.yaml", "--configure").code == 0
    write(tree.root, {"bills.yaml": f"{bills}package: shop/bills\n", "orders.yaml": f"{SPEC}package: shop/orders\n"})
    lists = re.findall(r"(?m)^(.*):\nNext:\n.* to `(.*)`", tree.inboxgen("regenerate").output)
    assert lists == [("bills.yaml", "shop.bills"), ("orders.yaml", "shop.orders")]
