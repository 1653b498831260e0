"""Let mypy analyze the libraries once per test run. That takes longer than checking most generated packages."""

import shutil
import subprocess
import sys
from pathlib import Path

from tests.support.shared_folders import shared_folder

LIBRARIES = (
    "alembic.op",
    "pytest",
    "sqlalchemy.dialects.mssql",
    "sqlalchemy.dialects.mysql",
    "sqlalchemy.dialects.postgresql",
    "sqlalchemy.dialects.sqlite",
    "sqlalchemy.ext.asyncio",
    "sqlalchemy.orm",
)


def copy_library_cache(target: Path) -> None:
    """Fill `target` with a cache for `mypy --strict`. mypy ignores it under other options.

    Each test needs its own copy, because mypy could mistake another test's module of the same path for a checked one.
    """
    shutil.copytree(shared_folder(".mypy", _analyze_libraries), target, dirs_exist_ok=True)


def _analyze_libraries(cache: Path) -> None:
    program = f"import {', '.join(LIBRARIES)}"
    subprocess.run([sys.executable, "-m", "mypy", "--strict", "--cache-dir=.", "-c", program], cwd=cache, check=True)
