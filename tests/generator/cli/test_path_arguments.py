"""Path arguments as Windows and macOS pass them: unexpanded, in another case, or on another drive."""

import ntpath
import os
from pathlib import Path

import pytest

from tests.generator.cli.conftest import Run


@pytest.fixture(autouse=True)
def generated(project: Path, inboxgen: Run) -> None:
    assert inboxgen("new", "orders.yaml", "--init-alembic").code == 0


@pytest.mark.parametrize("command", ["check", "regenerate"])
def test_wildcards_are_expanded(command: str, inboxgen: Run) -> None:
    assert inboxgen(command, "*.yaml") == inboxgen(command, "orders.yaml")


def test_pattern_without_a_match_is_an_error(inboxgen: Run) -> None:
    answer = inboxgen("lint", "*.yml")
    assert answer.code != 0
    assert "*.yml" in answer.out + answer.err


def test_spec_in_another_case_keeps_its_lock_file(inboxgen: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    if not Path("ORDERS.YAML").exists():  # Imitate a file system that ignores case.
        open_path = Path.open

        def open_stored(path: Path, *arguments, **options):
            return open_path(
                path.with_name("orders.yaml") if path.name == "ORDERS.YAML" else path, *arguments, **options
            )

        monkeypatch.setattr(Path, "open", open_stored)
    answer = inboxgen("check", "ORDERS.YAML")
    assert answer.code == 0, answer


def test_spec_on_another_drive_has_an_absolute_path(
    project: Path, inboxgen: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    relpath = ntpath.relpath
    with monkeypatch.context() as patch:
        patch.setattr(os.path, "relpath", lambda *_: relpath("D:/shop", "C:/"))
        answer = inboxgen("check")
    assert answer.code == 0, answer
    assert (project / "orders.yaml").as_posix() in answer.out
