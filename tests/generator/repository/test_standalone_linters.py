"""A standalone package is excluded from the application's linters, but can be formatted like its own code."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.generator.repository.applications import SPEC, repository
from tests.support.printed import run_command

NONE = "runtime: none\n"
SETTINGS = "[tool.ruff]\nline-length = 100\n[tool.black]\n[tool.pyright]\n[tool.coverage.run]\n"
STEP = "exclude the generated code"


@pytest.fixture
def tree(tmp_path):
    return repository(tmp_path, {"pyproject.toml": SETTINGS, ".flake8": "[flake8]\n"})


def test_configure_adds_exclusions(tree):
    assert STEP in tree.generate("--init-alembic", "--configure", spec=SPEC + NONE)  # for .flake8
    settings = (tree.root / "pyproject.toml").read_text()
    assert "orders_inbox/" in settings
    assert "orders_inbox/_core/**" in settings
    listed = run_command("ruff check --no-cache --show-files", cwd=tree.root).splitlines()
    assert {Path(path).relative_to(tree.root).as_posix() for path in listed if path.endswith(".py")} == {
        "migrations/env.py",
        "orders_inbox/handlers/__init__.py",
        "orders_inbox/handlers/credit.py",
    }


def test_own_module_stays_linted_and_optional_modules_do_not(tree):
    tree.generate("--init-alembic", "--configure", spec=f"{SPEC}{NONE}extras: []\n")
    package = tree.root / "orders_inbox"
    (package / "router.py").touch()
    tree.generate(spec=f"{SPEC}{NONE}retention: 30d\n")
    listed = run_command("ruff check --no-cache --show-files", cwd=tree.root).splitlines()
    assert [path.name for path in map(Path, listed) if path.parent == package] == ["router.py"]


def test_a_project_without_exclusions_is_told_only_once(tree):
    assert STEP in tree.generate("--init-alembic", spec=SPEC + NONE)
    assert STEP not in tree.generate(spec=f"{SPEC}{NONE}package: moved\ntests: checks\n")
    assert (tree.root / "pyproject.toml").read_text() == SETTINGS
    assert "update pyproject.toml" in tree.generate("--configure")


def test_the_modules_of_an_added_runtime_need_new_exclusions(tree):
    tree.generate("--init-alembic", "--configure", spec=SPEC + NONE)
    assert '[tool.ruff]: add "orders_inbox/[!h]*"' in tree.generate(spec=f"{SPEC}runtime: library\n")


def test_a_move_lists_the_tools_that_excluded_the_package(tree):
    tree.generate("--init-alembic", "--configure", spec=SPEC + NONE)
    step = tree.generate(spec=f"{SPEC}{NONE}package: moved\n").partition(STEP)[2]
    assert re.findall(r"\[(\S+)\]: .*moved/", step) == ["tool.ruff", "tool.black", "tool.pyright", "tool.coverage.run"]


@pytest.mark.parametrize("mode", ["managed", "caller"])
@pytest.mark.parametrize(
    "command",
    [
        ("ruff", "format", "--no-cache", "--line-length=60", "--config=format.quote-style='single'"),
        ("ruff", "check", "--no-cache", "--fix", "--select=I", "--config=lint.isort.force-single-line=true"),
        ("black", "--line-length=130", "--skip-magic-trailing-comma"),
    ],
    ids=["ruff", "import sorter", "black"],
)
def test_reformatted_package_is_up_to_date(tree, mode, command):
    spec = f"{SPEC.replace('sqlite', 'postgresql, sqlite, mysql')}{NONE}transaction: {mode}\n"
    tree.generate("--init-alembic", spec=spec)
    generated = tree.files()
    subprocess.run([sys.executable, "-m", *command, "."], cwd=tree.root, capture_output=True, check=True)
    formatted = tree.files()
    assert formatted["orders_inbox/models.py"] != generated["orders_inbox/models.py"]
    assert tree.inboxgen("check").code == 0

    # Editing the spec forces a full comparison.
    tree.generate(spec=f"{spec}# reviewed\n")
    assert tree.files()["orders_inbox/models.py"] == formatted["orders_inbox/models.py"]
    tree.generate(spec=f"{spec}retention: 30d\n")
