"""A standalone tree gets no linter exclusions, so it must pass the default rules of the common tools."""

import json
import shutil
import subprocess
import sys
from itertools import combinations, product

import pytest

from inboxgen import testing
from inboxgen.model.extras import Extra
from tests.support.repositories import Repository
from tests.support.shared_folders import shared_folder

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
def project(tmp_path):
    return shutil.copytree(shared_folder("default_linters", generate), tmp_path / "project")


def assert_passes(project, tool, *arguments):
    pytest.importorskip(tool)
    done = subprocess.run([sys.executable, "-m", tool, *arguments], cwd=project, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_flake8(project):
    assert_passes(project, "flake8", "--extend-ignore=E501")


def test_pydocstyle_and_w503_on_the_generated_modules(project):
    """The copied modules have no docstring for `__init__`, and keep black's line breaks."""
    packages = sorted(path.name for path in project.glob("*_inbox"))
    assert packages
    assert_passes(project, "pydocstyle", "--match-dir=(?!_core).*", *packages)
    assert_passes(project, "pycodestyle", "--ignore=E501", "--exclude=_core", *packages)


@pytest.mark.parametrize("target", OLDEST_AND_NEWEST)
@pytest.mark.parametrize("options", [(), ("--extend-select=N",)], ids=["default", "naming"])
def test_ruff(project, target, options):
    before = Repository(project).files()
    arguments = ("--no-cache", "--output-format=concise", f"--target-version={target}", *options)
    assert_passes(project, "ruff", "check", *arguments)
    assert_passes(project, "ruff", "check", "--fix", *arguments)
    assert Repository(project).files() == before


@pytest.mark.tier("matrix")  # The next test runs it in strict mode.
def test_mypy(project):
    assert_passes(project, "mypy", "--enable-error-code=truthy-bool", ".")


def test_each_combination_of_extras(mypy_cache, tmp_path):
    subsets = [extras for size in range(len(Extra) + 1) for extras in combinations(Extra, size)]
    for number, (mode, extras) in enumerate(product(CONSUMERS, subsets)):
        name = f"shop{number}"
        api = "async" if number % 2 else "sync"
        (tmp_path / f"{name}.yaml").write_text(
            f"inbox: {name}\ntable: {name}\nruntime: none\nextras: [{', '.join(extras)}]\ntransaction: {mode}\n"
            f"api: {api}\ndialects: [postgresql, sqlite]\nmigrations: none\ntests: false\n{CONSUMERS[mode]}"
        )
        answer = Repository(tmp_path).inboxgen("new", f"{name}.yaml")
        assert answer.code == 0, answer.output
    assert len(list(tmp_path.glob("*_inbox"))) == 16
    assert_passes(tmp_path, "mypy", "--strict", f"--cache-dir={mypy_cache}", ".")
    assert_passes(tmp_path, "flake8", "--extend-ignore=E501")


@pytest.mark.tier("matrix")  # test_generated_code.py runs it in strict mode.
def test_pyright(project):
    # basedpyright is stricter by default. "standard" is Pyright's own default.
    (project / "pyrightconfig.json").write_text(json.dumps({"typeCheckingMode": "standard"}))
    assert_passes(project, "basedpyright", "--pythonpath", sys.executable)


def test_ty(project):
    assert_passes(project, "ty", "check", "--error-on-warning", "--output-format=concise", "--python", sys.prefix)
