"""Copies of generated trees, for tests whose setup would repeat the same runs of `inboxgen new`."""

import hashlib
import shutil
from functools import partial
from pathlib import Path

from tests.support.repositories import Repository
from tests.support.shared_folders import shared_folder

# The text of a spec, followed by options.
Run = tuple[str, ...]


def copy_generated(folder: Path, *runs: Run) -> str:
    """Copy the tree that `runs` generate in an empty folder, and return the last run's output. Each must succeed.

    The runs happen once per test run, in another folder, so they see nothing in `folder`. It may already hold the
    unedited tree of all runs but the last. Use `Repository.new` instead while the generator is patched, or if other
    files, the folder's path or modification times matter.
    """
    shared = _generated(runs)
    if len(runs) > 1:
        for deleted in sorted(_paths(_generated(runs[:-1]) / "tree") - _paths(shared / "tree"), reverse=True):
            if (folder / deleted).is_dir():
                (folder / deleted).rmdir()
            else:
                (folder / deleted).unlink(missing_ok=True)
    shutil.copytree(shared / "tree", folder, dirs_exist_ok=True)
    return (shared / "output").read_bytes().decode()


def _generated(runs: tuple[Run, ...]) -> Path:
    return shared_folder(f".runs/{hashlib.sha256(repr(runs).encode()).hexdigest()}", partial(_generate, runs))


def _generate(runs: tuple[Run, ...], shared: Path) -> None:
    root = shared / "tree"
    root.mkdir()
    if len(runs) > 1:
        copy_generated(root, *runs[:-1])
    answer = Repository(root).new(*runs[-1])
    assert answer.code == 0, answer.output
    (shared / "output").write_bytes(answer.output.encode())


def _paths(root: Path) -> set[Path]:
    return {path.relative_to(root) for path in root.rglob("*")}
