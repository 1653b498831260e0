"""Folders that are built once per test run and shared between xdist workers."""

import atexit
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import quote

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
        with _exclusive(name):
            if not folder.exists():
                _build_atomically(folder, build)
    return folder


@contextmanager
def _exclusive(name: str) -> Iterator[None]:
    """Make other workers wait, instead of building the same folder. On Windows, they build it too."""
    with (shared_root() / f".lock-{quote(name, safe='')}").open("w") as lock:
        if sys.platform != "win32":
            import fcntl

            # Unlike the lock of `flock`, this one does not pass to a process that `build` forks.
            fcntl.lockf(lock, fcntl.LOCK_EX)
        yield


def _build_atomically(folder: Path, build: Callable[[Path], None]) -> None:
    staging = Path(tempfile.mkdtemp(prefix=".staging-", dir=shared_root()))
    build(staging)
    folder.parent.mkdir(exist_ok=True)
    try:
        staging.rename(folder)
    except OSError:
        # Another thread, or a worker on Windows, may have finished the same folder first.
        if not folder.exists():
            raise
