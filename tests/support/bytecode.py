"""Compile each distinct module once per test run.

The tests write no bytecode next to their sources, so thousands of processes would each compile the hundred modules of
a generated package. This cache is keyed by content, so it serves every copy of a module and is never stale.
"""

from __future__ import annotations

import hashlib
import marshal
import os
import sys
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType


def cache_bytecode(folder: Path) -> None:
    """Make this process and its forks share the code that they compile, through `folder`."""
    folder.mkdir(exist_ok=True)
    compile_source = SourceFileLoader.source_to_code

    def load_or_compile(loader: SourceFileLoader, source: bytes, path: str, *arguments, **options) -> CodeType:
        entry = folder / f"{hashlib.sha256(source).hexdigest()}-{sys.implementation.cache_tag}-{sys.flags.optimize}"
        # Windows denies access to an entry while another process replaces it, and the reverse.
        with suppress(FileNotFoundError, PermissionError):
            return _with_filename(marshal.loads(entry.read_bytes()), os.fspath(path))
        code = compile_source(loader, source, path, *arguments, **options)
        # Other processes must never see a partial entry.
        partial = entry.with_suffix(f".{os.urandom(8).hex()}")
        partial.write_bytes(marshal.dumps(code))
        with suppress(PermissionError):
            partial.replace(entry)
        return code

    SourceFileLoader.source_to_code = load_or_compile


def _with_filename(code: CodeType, path: str) -> CodeType:
    constants = tuple(_with_filename(item, path) if isinstance(item, CodeType) else item for item in code.co_consts)
    return code.replace(co_filename=path, co_consts=constants)
