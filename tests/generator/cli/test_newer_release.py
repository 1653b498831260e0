"""An older inboxgen does not replace what a newer release generated."""

import re
import shutil

import pytest

from inboxgen import __version__
from inboxgen.repository.lock.file import Lock
from tests.support.alembic_projects import write
from tests.support.printed import run_printed
from tests.support.releases import Tree
from tests.support.repositories import drop_checksum

SPEC = "inbox: {0}\ntable: {0}\nruntime: none\nextras: []\ndialects: [sqlite]\nconsumers: [credit]\nmigrations: none\n"
NEWER = "99.0.0"
LATER_FIX = "orders_inbox/_later_fix.py"


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    tree = Tree(tmp_path_factory.mktemp("generated"))
    write(tree.root, {f"{name}.yaml": SPEC.format(name) for name in ("billing", "orders")})
    assert tree.inboxgen("regenerate", "billing.yaml", "orders.yaml").code == 0
    return tree.root


@pytest.fixture
def same_files(generated, tmp_path):
    """Provide a tree from a newer release that generates the same files."""
    tree = Tree(shutil.copytree(generated, tmp_path / "tree"))
    edit_lock(tree, "^version .*", f"version {NEWER}")
    edit_lock(tree, "^generator .*", f"generator {'f' * 64}")
    return tree


@pytest.fixture
def tree(same_files):
    """Provide a tree from a newer release that generates one more module."""
    shutil.copy(same_files.root / "orders_inbox/_types.py", same_files.root / LATER_FIX)
    edit_lock(same_files, r"^(derived .* )orders_inbox/_types.py$", rf"\g<0>\n\1{LATER_FIX}")
    return same_files


def edit_lock(tree, pattern, replacement):
    lock = drop_checksum(tree.root / "orders.lock")
    lock.write_text(re.sub(pattern, replacement, lock.read_text(), flags=re.MULTILINE))


@pytest.mark.parametrize("command", ["new", "new --force", "regenerate billing.yaml", "check", "diff"])
def test_nothing_is_written(tree, command):
    write(tree.root, {"billing.yaml": SPEC.format("billing") + "retention: 30d\n"})
    before = tree.files()
    answer = tree.inboxgen(*command.split(), "orders.yaml")
    assert answer.code == 3
    assert "R429" in answer.output
    assert f"inboxgen {NEWER} wrote this lock file, but this is inboxgen {__version__}" in answer.output
    assert tree.files() == before


@pytest.mark.combine("command", "spec")
@pytest.mark.parametrize("command", ["check", "diff", "lint", "verify --url sqlite://"])
@pytest.mark.parametrize("spec", ["orders.yaml", "orders.json"])  # Only one of them sorts after orders.lock.
def test_a_spec_error_names_the_newer_release_first(tree, command, spec):
    (tree.root / "orders.yaml").unlink()
    write(tree.root, {spec: SPEC.format("orders") + "later_option: true\n"})
    answer = tree.inboxgen(*command.split(), spec)
    assert answer.code == 2
    assert f"inboxgen {NEWER} wrote orders.lock" in answer.output
    assert re.findall(r"error\[(\w+)\]", answer.output) == ["R429", "E201"]


@pytest.mark.combine("command", "lines")
@pytest.mark.parametrize("command", ["check", "new --allow-older-version"])
@pytest.mark.parametrize("lines", ["later entry", "head one\nhead two", "spec later syntax"])
def test_an_unknown_entry_is_not_called_damage(tree, command, lines):
    edit_lock(tree, "^version ", f"{lines}\nversion ")
    answer = tree.inboxgen(*command.split(), "orders.yaml")
    assert answer.code == 3
    assert re.findall("fix: (.*)", answer.output) == ["upgrade inboxgen"]


def test_the_printed_command_goes_back(tree):
    run_printed(tree.inboxgen("regenerate").output, "inboxgen new", cwd=tree.root)
    assert tree.lock.version == __version__
    assert not (tree.root / LATER_FIX).exists()
    assert tree.inboxgen("check").code == 0


def test_equal_files_pass_the_check_and_can_go_back(same_files):
    assert [same_files.inboxgen(command, "orders.yaml").code for command in ("check", "diff")] == [0, 0]
    same_files.generate("--allow-older-version")
    assert same_files.generate() == "orders.yaml: up to date\n"


@pytest.mark.parametrize("version", ["0.11.1", "0.12", "0.12.0rc1", "0.100.0", "1.0.0"])
def test_a_later_version_is_newer(version):
    assert Lock((), version=version).is_newer_than("0.11.0")


@pytest.mark.parametrize("version", ["0.11.0", "0.11.0+local", "0.11.0.dev1", "0.9.0", "0.9.99", "unknown", ""])
def test_other_versions_are_not_newer(version):
    assert not Lock((), version=version).is_newer_than("0.11.0")
