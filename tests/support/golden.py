"""Golden files: compared folder by folder, and rewritten by `pytest --update-golden` except in CI."""

import os
from collections.abc import Mapping
from difflib import unified_diff
from pathlib import Path

import pytest

SNAPSHOTS = Path(__file__).parents[1] / "snapshots"
SHOWCASE = Path(__file__).parents[2] / "golden"


class Golden:
    """Compares output with the snapshots below `root`, or rewrites them with `--update-golden`."""

    def __init__(self, update: bool, root: Path = SNAPSHOTS) -> None:
        self.update = update
        self.root = root

    def check(self, folder: str, produced: Mapping[str, str]) -> None:
        """Assert that the folder has exactly the files in `produced`, which maps paths to text."""
        expected = self.read(folder)
        if self.update:
            self._write(self.root / folder, expected, produced)
            return
        missing, surplus = sorted(produced.keys() - expected.keys()), sorted(expected.keys() - produced.keys())
        assert not missing, f"{self.root.name}/{folder} lacks {missing}: run pytest --update-golden"
        assert not surplus, f"{self.root.name}/{folder} has {surplus}, which nothing produces any more"
        for path, text in produced.items():
            assert text == expected[path], _difference(f"{self.root.name}/{folder}/{path}", expected[path], text)

    def check_file(self, path: str, text: str) -> None:
        """Assert that the file contains exactly `text`."""
        if self.update:
            (self.root / path).write_bytes(text.encode())
        else:
            assert text == self.read_file(path), _difference(f"{self.root.name}/{path}", self.read_file(path), text)

    def read_file(self, path: str) -> str:
        """Return one snapshot, with its line endings preserved."""
        return (self.root / path).read_bytes().decode()

    def read(self, folder: str) -> dict[str, str]:
        """Return the snapshots of a folder by path, with their line endings preserved."""
        root = self.root / folder
        files = [path for path in root.rglob("*") if path.is_file()]
        return {path.relative_to(root).as_posix(): path.read_bytes().decode() for path in files}

    def _write(self, root: Path, expected: Mapping[str, str], produced: Mapping[str, str]) -> None:
        for path in expected.keys() - produced.keys():
            (root / path).unlink()
        for path, text in produced.items():
            if expected.get(path) != text:
                (root / path).parent.mkdir(parents=True, exist_ok=True)
                (root / path).write_bytes(text.encode())
        for folder in sorted(root.glob("**/"), reverse=True):
            if not any(folder.iterdir()):
                folder.rmdir()


def _difference(path: str, stored: str, produced: str) -> str:
    lines = unified_diff(stored.splitlines(keepends=True), produced.splitlines(keepends=True), "stored", "produced")
    return f"{path} differs:\n{''.join(lines)}"


def add_option(parser: pytest.Parser) -> None:
    """Register `--update-golden`."""
    parser.addoption("--update-golden", action="store_true", help="run only the snapshot tests and rewrite their files")


def configure_golden(config: pytest.Config) -> None:
    """Restrict a run with `--update-golden` to the snapshot tests."""
    if from_config(config).update:
        config.pluginmanager.register(_SnapshotTestsOnly())


class _SnapshotTestsOnly:
    """A pytest plugin that keeps only the tests that use the `golden` fixture."""

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        if collection_path.match("test_*.py") and b"golden" not in collection_path.read_bytes():
            return True
        return None

    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Function]) -> None:
        config.hook.pytest_deselected(items=[item for item in items if "golden" not in item.fixturenames])
        items[:] = [item for item in items if "golden" in item.fixturenames]


def from_config(config: pytest.Config) -> Golden:
    """Build the comparison from the options. Updating is rejected in CI, where it would hide every difference."""
    update = bool(config.getoption("--update-golden"))
    if update and os.environ.get("CI"):
        raise pytest.UsageError("--update-golden is refused in CI")
    return Golden(update)
