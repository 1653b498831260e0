"""Ask Git about the user's files. Without Git or a repository, it ignores nothing and has no version of anything."""

import os
import subprocess
from collections.abc import Iterable
from pathlib import Path

from inboxgen.spec.paths import repository_root

# Git sets these for a hook, which starts at the top of the working tree. They are wrong in any other directory.
_HOOK_VARIABLES = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE")


def ignoring_rules(folder: Path, paths: Iterable[str]) -> dict[str, str]:
    """Return the rule, as `FILE:LINE:PATTERN`, for each of the `paths` that Git ignores. A tracked file has none."""
    # Without `./`, Git would read a leading colon as pathspec magic.
    request = "".join(f"./{path}\0" for path in paths)
    fields = iter(_git(folder, "check-ignore", "--verbose", "-z", "--stdin", stdin=request).split("\0"))
    return {
        path.removeprefix("./"): f"{file}:{line}:{pattern}"
        for file, line, pattern, path in zip(fields, fields, fields, fields, strict=False)
        if not pattern.startswith("!")  # --verbose also reports the exceptions to a rule.
    }


def is_restorable(folder: Path, path: str) -> bool:
    """Return whether Git has a version of the file, in the index or in any commit."""
    searches = (("ls-files",), ("rev-list", "--all", "--full-history", "--max-count=1"))
    return any(_git(folder, "--literal-pathspecs", *search, "--", path) for search in searches)


def hidden_locks(folder: Path) -> list[Path]:
    """Return the tracked `*.lock` files in hidden directories under `folder`."""
    names = _git(folder, "ls-files", "-z", "--", ".*/*.lock", "*/.*/*.lock").split("\0")
    return [folder / name for name in names if name]


def _git(folder: Path, *arguments: str, stdin: str = "") -> str:
    """Return Git's output in `folder`. Its errors are dropped, because the answer only improves a message."""
    if not (repository_root(folder.resolve()) / ".git").exists():  # This saves starting a process.
        return ""
    environment = {name: value for name, value in os.environ.items() if name not in _HOOK_VARIABLES}
    command = ("git", *arguments)
    try:
        result = subprocess.run(
            command, input=os.fsencode(stdin), cwd=folder, env=environment, capture_output=True, check=False
        )
    except OSError:
        return ""
    return os.fsdecode(result.stdout)
