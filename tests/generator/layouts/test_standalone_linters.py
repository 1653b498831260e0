"""A standalone package is linted and formatted with the application's own code."""

import subprocess
import sys

import pytest

from tests.generator.layouts.applications import SPEC, repository

NONE = "runtime: none\n"
SETTINGS = "[tool.ruff]\nline-length = 100\n[tool.black]\n[tool.pyright]\n[tool.coverage.run]\n"
STEP = "exclude the generated code"


@pytest.fixture
def tree(tmp_path):
    return repository(tmp_path, {"pyproject.toml": SETTINGS, ".flake8": "[flake8]\n"})


@pytest.mark.parametrize("options", [(), ("--configure",)])
def test_exclusions_wait_for_a_runtime(tree, options):
    assert STEP not in tree.generate("--init-alembic", *options, spec=SPEC + NONE)
    assert (tree.root / "pyproject.toml").read_text() == SETTINGS
    assert STEP in tree.generate(spec=SPEC)


def test_existing_exclusions_are_kept(tree):
    tree.generate("--init-alembic", "--configure", spec=SPEC)
    settings = (tree.root / "pyproject.toml").read_text()
    assert "orders_inbox/" in settings
    tree.generate("--configure", spec=f"{SPEC}{NONE}tests: checks\n")
    assert (tree.root / "pyproject.toml").read_text() == settings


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
    assert formatted["orders_inbox/_guard.py"] != generated["orders_inbox/_guard.py"]
    assert tree.inboxgen("check").code == 0

    # Editing the spec forces a full comparison.
    tree.generate(spec=f"{spec}# reviewed\n")
    assert tree.files()["orders_inbox/_guard.py"] == formatted["orders_inbox/_guard.py"]
    tree.generate(spec=f"{spec}retention: 30d\n")
