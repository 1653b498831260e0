"""The pages for contributors describe the repository as it is."""

import re

import pytest

from tests.product.structure.runtime_modules import LAYERS
from tests.support.pages import ROOT

PAGES = ("ARCHITECTURE.md", "CONTRIBUTING.md")
# A page may give a path relative to one of these.
BASES = ("", "inboxgen", "inboxgen/runtime", "templates", "templates/package", "tests", "tests/product/upgrades")
PATH = re.compile(r"(?<![\w/.<>*:-])(?:(?:[\w.-]+/)+[\w.-]*|\w+\.(?:py|md|yaml)\b)")
MODULE = re.compile(r"python -m ([\w.]+)")
# Placeholders, and files of a user's project.
NOT_IN_THE_REPOSITORY = re.compile(r"\.venv/.*|_core/|x_a?sync\.py|env\.py")


def read(page):
    return (ROOT / page).read_text(encoding="utf-8")


def code(page):
    """Return the text of a page's code spans and code blocks."""
    return "\n".join(re.findall(r"```.*?```|`[^`]+`", read(page), re.DOTALL))


def mapped(top):
    """Return the names that the map of the code lists under a folder, in order."""
    (lines,) = re.findall(rf"^{top}/ .*\n((?:  .*\n)+)", read("ARCHITECTURE.md"), re.MULTILINE)
    return [name for line in lines.splitlines() for name in line.strip().partition("  ")[0].split()]


def exists(path):
    if "/" not in path:
        return (ROOT / path).exists() or any(any((ROOT / top).rglob(path)) for top in ("inboxgen", "tests"))
    return any((ROOT / base / path).exists() for base in BASES)


def test_the_map_has_every_folder_of_the_generator():
    package = ROOT / "inboxgen"
    folders = {
        f"{path.parent.name}/" for name in ("__init__.py", "pyproject.toml") for path in package.glob(f"*/{name}")
    }
    assert {name for name in mapped("inboxgen") if name.endswith("/")} == folders - {"runtime/"}


def test_the_map_has_the_runtimes_folders_in_the_order_of_their_layers():
    assert mapped("inboxgen/runtime") == [f"{layer}/" for layer in LAYERS]


@pytest.mark.parametrize("page", PAGES)
def test_named_paths_exist(page):
    paths = {path for path in PATH.findall(code(page)) if not NOT_IN_THE_REPOSITORY.fullmatch(path)}
    assert "inboxgen/brokers/clients.py" in paths
    assert sorted(path for path in paths if not exists(path)) == []


def test_named_commands_exist():
    paths = {name.replace(".", "/") for name in MODULE.findall(code("CONTRIBUTING.md"))} - {"venv"}
    assert paths
    assert sorted(path for path in paths if not (exists(f"{path}.py") or exists(f"{path}/__main__.py"))) == []
