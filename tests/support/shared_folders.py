"""Folders that are built once per test run and shared between xdist workers."""

import atexit
import os
import shutil
import tempfile
from collections.abc import Callable
from pathlib import Path

ROOT_VARIABLE = "INBOXGEN_TEST_SHARED_ROOT"


def shared_root() -> Path:
    """Return this run's root folder. Processes that start after the first call inherit it."""
    if ROOT_VARIABLE not in os.environ:
        root = tempfile.mkdtemp(prefix="inboxgen-trees-")
        atexit.register(shutil.rmtree, root, ignore_errors=True)
        os.environ[ROOT_VARIABLE] = root
    return Path(os.environ[ROOT_VARIABLE])


def shared_folder(name: str, build: Callable[[Path], None]) -> Path:
    """Return the folder `name`, which `build` fills on first use. Callers must not modify it."""
    folder = shared_root() / name
    if not folder.exists():
        staging = Path(tempfile.mkdtemp(prefix=".staging-", dir=shared_root()))
        build(staging)
        folder.parent.mkdir(exist_ok=True)
        try:
            staging.rename(folder)
        except OSError:
            # Another worker may have finished the same folder first.
            if not folder.exists():
                raise
    return folder
