"""Format `inboxgen/runtime/`, and derive its `sync/` folder from `aio/`.

Run: python -m tests.support.derive_sync
"""

import subprocess
import sys
from pathlib import Path

from inboxgen.targets.package.core import RUNTIME
from inboxgen.targets.rendering.formatting import LINE_LENGTH, format_python
from inboxgen.targets.rendering.sync_variant import to_sync

ASYNC = RUNTIME / "aio"
SYNC = RUNTIME / "sync"
HEADER = "# Derived from the module of the same name in inboxgen's runtime/aio/. Do not edit."
HAND_WRITTEN = ("api.py", "flavor.py")


def derived() -> dict[Path, str]:
    """Return the text that each derived module must have."""
    texts = {}
    for source in _modules(ASYNC):
        name = source.relative_to(ASYNC).as_posix()
        # `asyncio.sleep` becomes `time.sleep`. Formatting removes the import that is unused.
        text = source.read_text(encoding="utf-8").replace("import asyncio\n", "import asyncio\nimport time\n")
        code = format_python(to_sync(text), (3, 11), "inboxgen")
        texts[SYNC / name] = f"{HEADER}\n{code}"
    return texts


def committed() -> dict[Path, str]:
    """Return the text that each derived module has."""
    return {path: path.read_text(encoding="utf-8") for path in _modules(SYNC)}


def _modules(folder: Path) -> list[Path]:
    return [path for path in sorted(folder.rglob("*.py")) if path.name not in HAND_WRITTEN]


def main() -> None:
    options = ["--quiet", f"--line-length={LINE_LENGTH}", "--force-exclude="]
    subprocess.run([sys.executable, "-m", "black", *options, RUNTIME], check=True)
    wanted, found = derived(), committed()
    for path in found.keys() - wanted.keys():
        path.unlink()
    for path, text in wanted.items() - found.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
