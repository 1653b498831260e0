"""`init` and the first `new` note a project that allows an older Python than the generated code needs."""

import sys

import pytest

from inboxgen.cli.notes.python import old_python_note
from tests.support.repositories import Repository

POETRY = "[tool.poetry.dependencies]\npython = {!r}\n"
DECLARATIONS = [
    ("pyproject.toml", "[project]\nrequires-python = '>={}'\n"),
    ("pyproject.toml", "[tool.poetry.dependencies]\npython = '^{}'\n"),
    ("setup.cfg", "[options]\npython_requires = >={}\n"),
    ("setup.py", "setup(\n    name='shop',\n    python_requires='>={}, <4',\n)\n"),
    ("Pipfile", "[[source]]\nname = 'pypi'\n[requires]\npython_version = '{}'\n"),
]
SPEC = "inbox: orders\nruntime: none\ndialects: [sqlite]\nmigrations: none\nconsumers: [credit]\n"
NOTE = "the generated code needs Python"


@pytest.mark.parametrize(("name", "text"), DECLARATIONS)
def test_each_kind_of_project_file_is_read(tmp_path, name, text):
    (tmp_path / name).write_text(text.format("3.9"))
    assert old_python_note(tmp_path).startswith(f"note: {NOTE} 3.11 or later, but {name} allows")
    (tmp_path / name).write_text(text.format("3.11"))
    assert old_python_note(tmp_path) == ""


@pytest.mark.parametrize(
    ("constraint", "is_noted"),
    [
        *((older, True) for older in (">3.10", "~=3.10", "==3.10.*", "<3.13, >= 3.8", ">=3", "*", "~3.10 || ^3.12")),
        *((newer, False) for newer in (">=3.11.2,<4", ">=3.9 >=3.12", "3.12.*", "~3.11 || ~3.13", "!=3.9.*,>=3.11")),
        *((unclear, False) for unclear in ("", "latest", 3, "9" * 5000)),
    ],
    ids=lambda value: str(value)[:20],
)
def test_the_oldest_allowed_version_decides(tmp_path, constraint, is_noted):
    (tmp_path / "pyproject.toml").write_text(POETRY.format(constraint))
    assert bool(old_python_note(tmp_path)) == is_noted


def test_only_init_and_the_first_new_print_the_note(tmp_path):
    (tmp_path / "pyproject.toml").write_text(POETRY.format("^3.9"))
    repository = Repository(tmp_path)
    answers = [
        repository.inboxgen("init", "orders.yaml", "--standalone"),
        repository.new(SPEC),
        repository.new(SPEC + "retention: 30d\n"),
    ]
    assert [(answer.code, NOTE in answer.output) for answer in answers] == [(0, True), (0, True), (0, False)]


def test_new_compares_with_the_python_of_the_spec(tmp_path):
    (tmp_path / "pyproject.toml").write_text(POETRY.format("^3.11"))
    assert f"{NOTE} 3.12 or later" in Repository(tmp_path).new(SPEC + 'python: "3.12"\n', "--dry-run").output


@pytest.mark.parametrize("versions_ahead", [0, 1])
def test_init_notes_a_project_on_a_newer_python_than_its_own(tmp_path, versions_ahead):
    version = f"3.{sys.version_info.minor + versions_ahead}"
    (tmp_path / "pyproject.toml").write_text(POETRY.format(f"^{version}"))
    answer = Repository(tmp_path).inboxgen("init", "orders.yaml")
    assert answer.code == 0
    assert (f"`--python {version}`" in answer.output) == bool(versions_ahead)
