"""The package's import name, and the locations of the generated test and the golden SQL."""

import subprocess
import sys

import pytest

from inboxgen.spec import load
from tests.generator.repository.applications import WITH_RUNTIME, repository


@pytest.mark.parametrize(
    ("packages", "settings", "module", "import_root"),
    [
        ([], "package: src/inbox", "inbox", "src"),
        (["src/shop"], "package: src/shop/inbox", "shop.inbox", "src"),
        (["shop", "shop/db"], "package: shop/db/new/inbox", "shop.db.new.inbox", "."),
        ([".", "my-service"], "package: my-service/inbox", "inbox", "my-service"),
        ([], "package: src/shop/inbox\nimport_name: shop.inbox", "shop.inbox", "src"),
        (["src"], "package: src/inbox\nimport_name: inbox", "inbox", "src"),
    ],
)
def test_import_name(tmp_path, packages, settings, module, import_root):
    repository(
        tmp_path, {f"{folder}/__init__.py": "" for folder in packages} | {"orders.yaml": WITH_RUNTIME + settings}
    )
    inbox = load(tmp_path / "orders.yaml")
    assert (inbox.module, str(inbox.import_root), inbox.test_variable) == (module, import_root, "INBOX_TEST_URL")


@pytest.mark.parametrize(
    "setting", ["tests: ../tests", "golden: /sql", "golden: it's", "import_name: shop.orders_inbox"]
)
def test_invalid_location_is_rejected(tmp_path, setting):
    answer = repository(tmp_path, {}).new(WITH_RUNTIME + setting)
    assert answer.code == 2
    assert f"error[E324]: `{setting}`" in answer.output


def test_nested_package_migrates_and_runs(tmp_path, sqlite_url):
    tree = repository(tmp_path, {"shop/__init__.py": ""})
    tree.generate("--init-alembic", spec=f"{WITH_RUNTIME}package: shop/orders_inbox\ngolden: db/sql/\nretention: 30d\n")
    tree.migrate(sqlite_url)
    usage = subprocess.check_output([sys.executable, "-m", "shop.orders_inbox", "--help"], cwd=tmp_path, text=True)
    assert "python -m shop.orders_inbox" in usage
    assert "python -m shop.orders_inbox" in (tmp_path / "db/sql/orders/sqlite/purge.sql").read_text()
    assert [path for path in tmp_path.rglob("*.py") if "golden/" in path.read_text()] == []
    assert not (tmp_path / "golden").exists()


@pytest.mark.parametrize(
    ("spec_path", "settings"),
    [
        ("src/orders.yaml", "package: shop/orders_inbox\ntests: ../checks/db"),
        ("src/shop/orders.yaml", "tests: ../../checks/db"),
    ],
)
def test_generated_test_imports_the_package_by_its_dotted_name(tmp_path, spec_path, settings):
    tree = repository(
        tmp_path, {"src/shop/__init__.py": "", spec_path: f"{WITH_RUNTIME}migrations: none\n{settings}\n"}
    )
    assert tree.inboxgen("new", spec_path).code == 0
    assert "run pytest checks/db/test_orders_inbox.py " in tree.checklist(spec_path)
    script = "import test_orders_inbox; print(test_orders_inbox.consumers.__name__)"
    imported = subprocess.check_output([sys.executable, "-c", script], cwd=tmp_path / "checks/db", text=True)
    assert imported == "shop.orders_inbox.consumers\n"


def test_layout_changes_need_no_revision_and_keep_the_script_numbers(tmp_path):
    tree = repository(tmp_path, {})
    tree.generate("--init-alembic", spec=f"{WITH_RUNTIME}package: shop/orders_inbox\n")
    (tmp_path / "shop/__init__.py").touch()
    assert tree.inboxgen("check").code == 1

    output = tree.generate(spec=f"{tree.spec}tests: checks\ngolden: sql\n")
    assert "delete tests/test_orders_inbox.py" in output
    assert "create migrations/" not in output

    assert "create sql/orders/sqlite/0002_" in tree.generate(spec=f"{tree.spec}uniqueness: alternate-key\n")
    assert list(tmp_path.glob("golden/orders/sqlite/0001_*"))
    assert tree.inboxgen("check").code == 0
