"""Generate packages from spec text, importable in this process and in subprocesses.

Each spec is generated once per run, under a unique package name. Most tests are about code that the default package
lacks, so a spec is read as in a project that has the runtime: it gets `runtime: copy` and every extra, unless it has
its own values. A consumer that needs `handles` only because the producer has types gets every type as a mapping.
"""

import atexit
import hashlib
import importlib
import os
import shutil
import sys
import tempfile
from dataclasses import replace
from functools import cache
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path, PurePosixPath
from types import ModuleType
from typing import Any, NamedTuple

from sqlalchemy import Executable

from tests.support.library import install_runtime

ROOT = Path(__file__).parents[2]

SYNC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
consumers: [credit, email]
"""
ASYNC = SYNC + "api: async\n"


class Change(NamedTuple):
    """A text replacement in a generated module. It applies to every occurrence, and must match at least once."""

    module: str
    old: str
    new: str


@cache
def generated(spec: str = SYNC, *, changes: tuple[Change, ...] = (), legacy: tuple[str, ...] = ()) -> ModuleType:
    """Generate and import a package, with `changes` made to its modules and the `legacy` behaviors kept."""
    # Coverage leaves out a package whose line numbers no longer match the runtime's.
    is_shifted = any("_core/" in module and old.count("\n") != new.count("\n") for module, old, new in changes)
    prefix = "generated_changed_" if is_shifted else "generated_"
    name = prefix + hashlib.sha256(repr((spec, changes, *legacy)).encode()).hexdigest()[:12]
    files = package_sources(spec, legacy)
    for module, old, new in changes:
        path = f"{module}.py"
        if old not in files[path]:
            raise LookupError(f"{path} has no {old!r}:\n{files[path]}")
        files[path] = files[path].replace(old, new)
    for path, text in files.items():
        target = packages_folder() / name / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text, encoding="utf-8")
    importlib.invalidate_caches()
    return importlib.import_module(name)


def find_statement(package: ModuleType, dialect: str) -> Executable:
    """Return the statement that looks up a marker."""
    statement: Executable = package.runtime.INBOX.backends[dialect].find
    return statement


def package_sources(spec: str, legacy: tuple[str, ...] = ()) -> dict[str, str]:
    """Return the text of each generated file by its path in the package."""
    return dict(_rendered(spec, legacy))


@cache
def _rendered(spec: str, legacy: tuple[str, ...] = ()) -> tuple[tuple[str, str], ...]:
    # Processes without the generator import this module too: see tests/runtime/package/without_generator/.
    from inboxgen.diagnostics import SpecError
    from inboxgen.spec import load_tolerating
    from inboxgen.targets.package import package_files
    from tests.support.typed_producers import lacks_handles, with_handles

    path = packages_folder() / f"{hashlib.sha256(spec.encode()).hexdigest()[:12]}.yaml"
    path.write_text(spec, encoding="utf-8")
    try:
        inbox, _ = load_tolerating(path, (), recorded=_inbox_with_runtime())
    except SpecError as error:
        if not lacks_handles(error):
            raise
        return _rendered(with_handles(spec), legacy)
    inbox = replace(inbox, package=PurePosixPath("package"), legacy_behaviors=legacy)
    return tuple((file.path.removeprefix("package/"), file.text) for file in package_files(inbox))


@cache
def _inbox_with_runtime() -> Any:
    from inboxgen.spec import load

    path = packages_folder() / "with_runtime.yaml"
    path.write_text(f"{SYNC}runtime: copy\n", encoding="utf-8")
    return load(path)


@cache
def packages_folder() -> Path:
    """Return the directory of the packages and the installed runtime, which is on the import path."""
    parent = tempfile.mkdtemp(prefix="inboxgen-generated-")
    atexit.register(shutil.rmtree, parent, ignore_errors=True)
    # Hypothesis searches every imported module for constants, except in a folder with this name.
    folder = Path(parent, "test")
    folder.mkdir()
    install_runtime(folder)
    sys.path.append(str(folder))
    sys.meta_path.insert(0, _GeneratedFinder)
    return folder


class _GeneratedFinder:
    """Finds the modules of generated packages before pytest's slow hook considers rewriting each of them."""

    @staticmethod
    def find_spec(name: str, path: Any = None, _target: object = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path) if path and name.startswith("generated_") else None


def environment(*first: Path) -> dict[str, str]:
    """Return the environment for a subprocess that imports generated packages, with `first` first on its path."""
    return {**os.environ, "PYTHONPATH": python_path(*first, ROOT, packages_folder())}


def python_path(*first: Path | str) -> str:
    """Return this process's `PYTHONPATH` with `first` in front."""
    return os.pathsep.join(str(place) for place in (*first, os.environ.get("PYTHONPATH")) if place)


def is_standalone(package: ModuleType) -> bool:
    """Return whether the package was generated with `runtime: none`."""
    return not hasattr(package, "runtime")


def consume(package: ModuleType, sessions: object, consumer: str, key: object, message: object, handler: Any) -> Any:
    """Deliver to `handler` instead of the consumer's own, with or without a runtime."""
    if not is_standalone(package):
        return package.runtime.consume(sessions, consumer, key, message, handler)

    def handled(is_new: bool) -> Any:
        return package.Handled(package.Outcome.PROCESSED if is_new else package.Outcome.DUPLICATE)

    async def awaited(is_new: Any) -> Any:
        return handled(await is_new)

    result = package._consume(package._INBOX, sessions, consumer, key, lambda session: handler(session, message))
    return handled(result) if isinstance(result, bool) else awaited(result)
