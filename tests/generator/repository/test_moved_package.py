"""A package that has moved without its spec gets a warning, whose fix keeps the user's handler."""

import re
import shutil

import pytest

from tests.generator.repository.applications import repository
from tests.support.printed import printed_command, run_command

SPEC = "dialects: [sqlite]\nkey: {event_id: string(255)}\nconsumers: [credit]\n"
METADATA = 'app: {metadata: "shop.db:metadata"}\n'
PROJECT = {
    "pyproject.toml": '[project]\nname = "shop"\nversion = "1"\n',
    "src/shop/__init__.py": "",
    "src/shop/db.py": "from sqlalchemy import MetaData\n\nmetadata = MetaData()\n",
}
WORK = "\n\ndef real_work():\n    return 1\n"
WARNING = "the spec's package is src/shop/orders_inbox, but your code may use "


def generated(root, spec=SPEC):
    tree = repository(root, PROJECT)
    tree.generate("--init-alembic", spec=spec)
    handler = root / "src/shop/orders_inbox/handlers/credit.py"
    handler.write_text(handler.read_text() + WORK)
    return tree


def rename(tree, old, new):
    """Move a directory in src/, and change the imports but not the spec, as an IDE does."""
    (tree.root / "src" / old).rename(tree.root / "src" / new)
    imports = re.compile(rf"\b(from|import) {re.escape(old.replace('/', '.'))}\b")
    for path in tree.root.rglob("*.py"):
        path.write_text(imports.sub(rf"\1 {new.replace('/', '.')}", path.read_text()))


def follow(tree, output):
    """Follow the warning, and the manual's advice for changed imports. Return the last output."""
    fix = next(line for line in output.splitlines() if "if you moved it there" in line)
    (setting,) = re.findall("set `(package: .*?)`", fix)
    spec = re.sub("(?m)^package: .*", setting, tree.spec).replace("shop.db:", "store.db:")
    command = printed_command(fix, "inboxgen new")
    answer = tree.new(spec, *command.split()[3:])
    if answer.code == 0:
        return answer.output
    assert set(re.findall(r"\[(\w\d{3})\]", answer.output)) in ({"R406"}, {"R408"}), answer.output
    return run_command(f"{command} --force", cwd=tree.root)


def assert_only_package(tree, package, url):
    assert list(tree.root.glob("src/**/handlers/credit.py")) == [tree.root / package / "handlers/credit.py"]
    assert (tree.root / package / "handlers/credit.py").read_text().endswith(WORK)
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
    tree.migrate(url)


@pytest.mark.parametrize("command", ["check", "diff", "new orders.yaml", "regenerate"])
def test_each_command_names_the_setting_after_the_application_is_renamed(tmp_path, sqlite_url, command):
    tree = generated(tmp_path)
    rename(tree, "shop", "store")
    output = tree.inboxgen(*command.split()).output
    assert output.count(f"{WARNING}src/store/orders_inbox\n") == 1
    follow(tree, output)
    assert_only_package(tree, "src/store/orders_inbox", sqlite_url)


def test_the_fix_works_after_the_second_package_was_generated(tmp_path, sqlite_url):
    tree = generated(tmp_path)
    rename(tree, "shop", "store")
    output = follow(tree, tree.generate("--force"))
    (skeleton,) = re.findall(r"(?m)^(\S+) is no longer called; you can delete it$", output)
    (tmp_path / skeleton).unlink()
    assert_only_package(tree, "src/store/orders_inbox", sqlite_url)


def test_the_fix_works_with_the_applications_metadata(tmp_path, sqlite_url):
    tree = generated(tmp_path, SPEC + METADATA)
    rename(tree, "shop", "store")
    follow(tree, tree.inboxgen("check").output)
    assert_only_package(tree, "src/store/orders_inbox", sqlite_url)


def test_the_fix_works_if_no_import_was_changed(tmp_path, sqlite_url):
    tree = generated(tmp_path)
    (tmp_path / "src/shop").rename(tmp_path / "src/store")
    follow(tree, tree.inboxgen("check").output)
    assert_only_package(tree, "src/store/orders_inbox", sqlite_url)


def test_the_package_is_found_under_another_name(tmp_path, sqlite_url):
    tree = generated(tmp_path)
    rename(tree, "shop/orders_inbox", "shop/inbox")
    follow(tree, tree.inboxgen("check").output)
    assert_only_package(tree, "src/shop/inbox", sqlite_url)


def test_a_copy_does_not_prevent_generating_a_deleted_package(tmp_path):
    tree = generated(tmp_path)
    shutil.copytree(tmp_path / "src", tmp_path / "deploy")
    assert WARNING not in tree.generate(spec=f"{tree.spec}retention: 30d\n")
    shutil.rmtree(tmp_path / "src/shop/orders_inbox")
    assert f"{WARNING}deploy/shop/orders_inbox\n" in tree.generate()
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"


def test_neither_another_services_package_nor_the_users_models_get_a_warning(tmp_path):
    tree = generated(tmp_path)
    other_spec = f"inbox: orders\nruntime: none\n{SPEC}migrations: none\ndatabase_label: admin\n"
    repository(tmp_path, {"admin/orders.yaml": other_spec, "old/orders_inbox/models.py": ""})
    run_command("inboxgen new admin/orders.yaml", cwd=tmp_path)
    shutil.rmtree(tmp_path / "src/shop/orders_inbox")
    assert WARNING not in tree.generate()
