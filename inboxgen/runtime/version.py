"""The version of `inboxgen-runtime`, as both its build and the generator compute it."""

import hashlib
from functools import cache
from pathlib import Path

RELEASE = "0.26.0"


@cache
def exact_version() -> str:
    """Return the release with a hash of the modules, because commits share a number."""
    folder = Path(__file__).parent
    names = (path.relative_to(folder).as_posix() for path in folder.rglob("*.py"))
    digest = hashlib.sha256()
    for name in sorted(names):
        # Reading text normalizes the line endings of a checkout on Windows.
        source = (folder / name).read_text(encoding="utf-8")
        digest.update(f"{name}\0{source}\0".encode())
    # Without the letter, a hash that is all digits would lose its leading zeros.
    return f"{RELEASE}+h{digest.hexdigest()[:10]}"
