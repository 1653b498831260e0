"""Compile each distinct module once per test run.

The tests write no bytecode next to their sources, so thousands of processes would each compile the hundred modules of
a generated package. This cache is keyed by content, so it serves every copy of a module and is never stale.
"""

import _imp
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
            code = marshal.loads(entry.read_bytes())
            # importlib does the same with a moved `.pyc` file. `code.replace` would copy every nested function.
            _imp._fix_co_filename(code, os.fspath(path))
            return code
        code = compile_source(loader, source, path, *arguments, **options)
        # Other processes must never see a partial entry.
        partial = entry.with_suffix(f".{os.urandom(8).hex()}")
        partial.write_bytes(marshal.dumps(code))
        with suppress(PermissionError):
            partial.replace(entry)
        return code

    SourceFileLoader.source_to_code = load_or_compile
