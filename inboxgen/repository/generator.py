"""Hash the parts of inboxgen that affect its output, without importing them."""

import hashlib
import os
from collections.abc import Iterator
from functools import cache
from pathlib import Path

# Every part of inboxgen that can affect a generated file.
RENDERING = (
    "brokers",
    "changes",
    "dialects",
    "model",
    "names.py",
    "pipeline",
    "repository",
    "runtime",
    "schema.py",
    "spec",
    "targets",
)

_PACKAGE = Path(__file__).parents[1]


@cache
def generator_hash() -> str:
    """Hash the templates and the rendering code. A wheel and a checkout give the same result."""
    digest = hashlib.sha256()
    for name, path in sorted(_sources()):
        with open(path, "rb", buffering=0) as file:  # noqa: PTH123 - See `_files`.
            content = file.read().replace(b"\r\n", b"\n")
        digest.update(f"{name}\0{len(content)}\0".encode() + content)
    return digest.hexdigest()


def _sources() -> Iterator[tuple[str, str]]:
    templates = next(folder for folder in (_PACKAGE / "templates", _PACKAGE.parent / "templates") if folder.is_dir())
    yield from _files("templates", templates)
    for name in RENDERING:
        yield from _files(name, _PACKAGE / name)


def _files(name: str, path: Path | os.DirEntry[str]) -> Iterator[tuple[str, str]]:
    """Yield each source file at or below `path`, with a name that starts with `name`.

    Every `check` reads these files. A `Path` and a `stat` call for each would cost more than hashing it.
    """
    if path.name.startswith(".") or path.name == "__pycache__" or path.name.endswith(".pyc"):
        return  # a tool's cache, or an editor's temporary file
    if path.is_file():
        yield name, os.fspath(path)
    elif path.is_dir():
        with os.scandir(path) as children:
            for child in children:
                yield from _files(f"{name}/{child.name}", child)
