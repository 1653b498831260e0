"""Compiled templates are cached, and a damaged or unusable cache is never an error."""

import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from jinja2 import Environment

from inboxgen.targets.rendering import render
from tests.support.alembic_projects import make_inbox

TEMPLATE = "package/handlers/__init__.py.j2"


@pytest.fixture
def compilations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """Record which templates are compiled, using `tmp_path` as the temporary directory."""
    found: list[str] = []
    compile_ = Environment.compile

    def record(self: Environment, source: str, name: str, filename: str) -> object:
        found.append(name)
        return compile_(self, source, name, filename)

    monkeypatch.setattr(Environment, "compile", record)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    yield found
    render._environment.cache_clear()


def rendered() -> str:
    """Render a template as a new process would."""
    render._environment.cache_clear()
    return render.render(TEMPLATE, inbox=make_inbox())


def test_template_is_compiled_once_per_generator_version(
    compilations: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert rendered() == rendered()
    assert compilations == [TEMPLATE]
    monkeypatch.setattr(render, "generator_hash", lambda: "another")
    rendered()
    assert compilations == [TEMPLATE] * 2


def _truncate(folder: Path) -> None:
    for file in folder.rglob("*.cache"):
        file.write_bytes(file.read_bytes()[:14])


def _replace_by_a_file(folder: Path) -> None:
    for place in folder.iterdir():
        place.rename(folder.with_name("away"))
        place.touch()


@pytest.mark.parametrize("harm", [_truncate, _replace_by_a_file])
def test_a_damaged_cache_is_ignored(compilations: list[str], tmp_path: Path, harm: Callable[[Path], None]) -> None:
    text = rendered()
    harm(tmp_path)
    assert rendered() == text
    assert compilations == [TEMPLATE] * 2


def test_write_errors_are_ignored(compilations: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(*_: object, **__: object) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(tempfile, "NamedTemporaryFile", full)
    assert rendered() == rendered()
    assert compilations == [TEMPLATE] * 2


def test_nothing_is_written_into_the_working_directory(
    compilations: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Python falls back to the working directory if it finds no temporary directory."""
    monkeypatch.chdir(tmp_path)
    rendered()
    assert not list(tmp_path.iterdir())
