"""A standalone tree gets no linter exclusions, so it must pass the default rules of the common tools."""

import os
import shutil
import subprocess
import sys
from itertools import combinations, product

import pytest

from inboxgen import testing
from inboxgen.model.extras import Extra
from tests.product.examples.selection import distinct_modules
from tests.product.examples.shared_runtime import without_copied_runtime
from tests.support.alembic_projects import write
from tests.support.generated import ROOT
from tests.support.repositories import Repository
from tests.support.shared_folders import shared_folder
from tests.support.trees import text_files

OLDEST_AND_NEWEST = ("py311", "py315")
# Between them, the two shapes have every database and optional module, and a package with and without scoped sessions.
LARGE = """
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
key: {event_id: uuid, text: string(40), code: ascii(8), data: bytes(8), number: bigint, content: digest}
retention: 30d
extras: [service_session, scoped_session, simulate_commits]
"""
SMALL = "dialects: [postgresql]\nextras: [service_session, simulate_commits]\n"
CONSUMERS = {
    "caller": "consumers: [step2, step10]\n",
    "managed": "messages: {Paid: {amount: int, at: datetime}}\nconsumers: {credit: {handles: Paid}, audit: {}}\n",
}
EXTRA = "extra_columns: {event_type: string(100)}\n"


def generate(root):
    """Write a project with eight inboxes. Each has a first revision, a plain one, and one with checks."""
    (root / "pyproject.toml").write_text("")
    (root / "alembic/versions").mkdir(parents=True)
    (root / "alembic/env.py").write_text("")
    (root / "alembic.ini").write_text("[alembic]\nscript_location = alembic\n")
    shutil.copy(testing.__file__, root / "route_testing.py")
    for number, (shape, mode, api) in enumerate(product((LARGE, SMALL), CONSUMERS, ("sync", "async"))):
        name = f"shop{number}"
        spec = f"inbox: {name}\ntable: {name}\nruntime: none\ntransaction: {mode}\napi: {api}\n{shape}{CONSUMERS[mode]}"
        for edit in ("", f"{EXTRA}uniqueness: alternate-key\n"):
            (root / f"{name}.yaml").write_text(spec + edit)
            answer = Repository(root).inboxgen("new", f"{name}.yaml")
            assert answer.code == 0, answer.output
    assert len(list(root.glob("alembic/versions/*.py"))) == 3 * len(list(root.glob("tests/test_*.py"))) == 24


@pytest.fixture
def project():
    return shared_folder("default_linters", generate)


def assert_passes(project, tool, *arguments, **environment):
    pytest.importorskip(tool)
    command = [sys.executable, "-m", tool, *arguments]
    done = subprocess.run(command, cwd=project, env=os.environ | environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def assert_flake8_passes(project):
    assert_passes(project, "flake8", "--jobs=1", "--extend-ignore=E501", *distinct_modules([project]))


def test_flake8(project):
    assert_flake8_passes(project)


def test_pydocstyle_and_w503_on_the_generated_modules(project):
    """The copied modules have no docstring for `__init__`, and keep black's line breaks."""
    packages = sorted(path.name for path in project.glob("*_inbox"))
    assert packages
    assert_passes(project, "pydocstyle", "--match-dir=(?!_core).*", *packages)
    assert_passes(project, "pycodestyle", "--ignore=E501", "--exclude=_core", *packages)


@pytest.mark.combine("target", "options")
@pytest.mark.parametrize("target", OLDEST_AND_NEWEST)
@pytest.mark.parametrize("options", [(), ("--extend-select=N",)], ids=["default", "naming"])
def test_ruff(project, target, options):
    arguments = ("--no-cache", "--output-format=concise", f"--target-version={target}", *options)
    assert_passes(project, "ruff", "check", *arguments)


def test_each_combination_of_extras(mypy_cache, tmp_path):
    subsets = [extras for size in range(len(Extra) + 1) for extras in combinations(Extra, size)]
    generated, checked = tmp_path / "generated", tmp_path / "checked"
    for number, (mode, extras) in enumerate(product(CONSUMERS, subsets)):
        name = f"shop{number}"
        api = "async" if number % 2 else "sync"
        (root := generated / name).mkdir(parents=True)
        (root / f"{name}.yaml").write_text(
            f"inbox: {name}\nruntime: none\nextras: [{', '.join(extras)}]\ntransaction: {mode}\n"
            f"api: {api}\ndialects: [postgresql, sqlite]\nmigrations: none\ntests: false\n{CONSUMERS[mode]}"
        )
        answer = Repository(root).inboxgen("new", f"{name}.yaml")
        assert answer.code == 0, answer.output
        write(checked, without_copied_runtime(text_files(root)))
    assert len(list(checked.glob("*_inbox"))) == 16
    assert_passes(checked, "mypy", "--strict", f"--cache-dir={mypy_cache}", ".", MYPYPATH=str(ROOT))
    assert_flake8_passes(generated)


def test_ty(project):
    assert_passes(project, "ty", "check", "--error-on-warning", "--output-format=concise", "--python", sys.prefix)
