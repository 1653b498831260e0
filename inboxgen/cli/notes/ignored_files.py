"""Warn about the inbox's files that `git add` would leave out.

`new` and `regenerate` warn. `check` does not look for ignored files.
"""

from pathlib import Path

from inboxgen.diagnostics.report import printable
from inboxgen.pipeline.workspace import Workspace
from inboxgen.repository.git import ignoring_rules
from inboxgen.repository.lock.file import Lock
from inboxgen.runtime.support.shell import quote
from inboxgen.spec.paths import relative

MAX_LISTED_FILES = 8
"""For each rule, the warning gives only the number of further files."""


def ignored_files_warning(workspace: Workspace, lock: Lock | None) -> str:
    """Name the spec, the lock file and the files in `lock` if Git ignores them, or return an empty string."""
    repository = workspace.repository
    entries = lock.entries if lock else ()
    paths = (
        relative(repository.root, Path(workspace.spec_path)),
        workspace.lock_path,
        *(entry.path for entry in entries),
    )
    files_by_rule: dict[str, list[str]] = {}
    for path, rule in ignoring_rules(repository.root, paths).items():
        files_by_rule.setdefault(rule, []).append(quote(repository.shown(path)))
    if not files_by_rule:
        return ""
    listed = "".join(f"  {_abbreviated(files)} (rule {rule})\n" for rule, files in files_by_rule.items())
    return printable(
        f"warning: Git ignores these files, so other checkouts would lack them:\n{listed}"
        "  fix: change each rule so that it does not match them, or add them with `git add --force`\n"
    )


def _abbreviated(files: list[str]) -> str:
    listed = " ".join(files[:MAX_LISTED_FILES])
    return f"{listed} and {len(files) - MAX_LISTED_FILES} more" if len(files) > MAX_LISTED_FILES else listed
