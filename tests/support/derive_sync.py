"""Format `inboxgen/runtime/`, and derive each `_sync` module from the `_async` one next to it.

Run: python -m tests.support.derive_sync
"""

import re
import subprocess
import sys
from pathlib import Path

from inboxgen.targets.package.core import RUNTIME
from inboxgen.targets.rendering.formatting import LINE_LENGTH, format_python
from inboxgen.targets.rendering.sync_variant import to_sync

HEADER = "# Derived from the `_async` module of the same name in inboxgen. Do not edit."
HAND_WRITTEN = ("api", "flavor")
_IMPORTED_TWIN = re.compile(r"_async(?= import | as )")


def derived() -> dict[Path, str]:
    """Return the text that each derived module must have."""
    texts = {}
    for source in _modules("_async"):
        # `asyncio.sleep` becomes `time.sleep`. Formatting removes the import that is unused.
        text = source.read_text(encoding="utf-8").replace("import asyncio\n", "import asyncio\nimport time\n")
        code = format_python(to_sync(_IMPORTED_TWIN.sub("_sync", text)), (3, 11), "inboxgen")
        texts[source.with_name(source.name.replace("_async.py", "_sync.py"))] = f"{HEADER}\n{code}"
    return texts


def committed() -> dict[Path, str]:
    """Return the text that each derived module has."""
    return {path: path.read_text(encoding="utf-8") for path in _modules("_sync")}


def _modules(suffix: str) -> list[Path]:
    return [
        path for path in sorted(RUNTIME.rglob(f"*{suffix}.py")) if path.stem.removesuffix(suffix) not in HAND_WRITTEN
    ]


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
