"""Make `inboxgen_runtime` importable without pip, for packages with `runtime: library`.

This module must not import inboxgen: see tests/runtime/package/without_generator/.
"""

import shutil
import sys
from importlib import import_module
from pathlib import Path
from runpy import run_path
from types import ModuleType

from tests.support.shared_folders import shared_folder

LIBRARY = "runtime: library\n"
RUNTIME_PACKAGE = "inboxgen_runtime"
RUNTIME = Path(__file__).resolve().parents[2] / "inboxgen" / "runtime"


def install_runtime(folder: Path, version: str | None = None, source: Path = RUNTIME) -> None:
    """Put the runtime and its metadata into `folder`. The package may link to the source, so do not modify it."""
    version = version or run_path(str(source / "version.py"))["exact_version"]()
    metadata = folder / f"{RUNTIME_PACKAGE}-{version}.dist-info" / "METADATA"
    metadata.parent.mkdir(parents=True)
    metadata.write_text(f"Metadata-Version: 2.1\nName: inboxgen-runtime\nVersion: {version}\n")
    if sys.platform == "win32":  # where creating a link needs a privilege
        shutil.copytree(source, folder / RUNTIME_PACKAGE, ignore=shutil.ignore_patterns("__pycache__"))
    else:
        (folder / RUNTIME_PACKAGE).symlink_to(source, target_is_directory=True)


def runtime_folder() -> Path:
    """Return a folder for the import path that has only the runtime."""
    return shared_folder(".runtime", install_runtime)


def runtime_module(package: ModuleType, name: str) -> ModuleType:
    """Import a module of the runtime that `package` uses, whether it is installed or copied."""
    runtime = RUNTIME_PACKAGE if hasattr(package, "_requires") else f"{package.__name__}._core"
    return import_module(f"{runtime}.{name}")
