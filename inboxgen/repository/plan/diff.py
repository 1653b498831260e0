"""Format a plan as a unified diff, with the SQL first."""

import difflib
import io
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from inboxgen.diagnostics.report import paint
from inboxgen.repository.plan.core_changes import CoreChange, count_files, split_core
from inboxgen.repository.plan.decisions import Step
from inboxgen.repository.plan.planner import Plan

_CONTEXT_LINES = 3
_STYLES = {"---": "bold", "+++": "bold", "@": "cyan", "+": "green", "-": "red"}


@dataclass(frozen=True, slots=True)
class Change:
    """The diff of one file, or the summary of a folder. The lines have no line endings."""

    path: str
    lines: tuple[str, ...]
    added: int
    removed: int
    files: int = 1


def changes(plan: Plan, *, shows_core: bool = False) -> tuple[Change, ...]:
    """Return the diff of each changed file: every `schema.sql`, the other SQL, the revisions, and then the rest.

    Unless `shows_core` is set, the `_core` folder comes last, as one line.
    """
    shown = plan.repository.shown
    steps, cores = (plan.changes, ()) if shows_core else split_core(plan.steps)
    ordered = sorted(steps, key=_review_order)
    return (
        *(_change(step, shown(step.path)) for step in ordered),
        *(_summary(core, f"{shown(core.folder)}/") for core in cores),
    )


def _review_order(step: Step) -> tuple[bool, bool, bool, str]:
    return not step.path.endswith("/schema.sql"), not step.path.endswith(".sql"), step.kind != "frozen", step.path


def unified(file_changes: Sequence[Change], color: bool = False) -> str:
    """Format a unified diff. Without color, it is valid input for `git apply`, which skips a summary."""
    return "".join(f"{_colorize(line, color)}\n" for change in file_changes for line in change.lines)


def stat(file_changes: Sequence[Change], color: bool = False) -> str:
    """Format the number of added and removed lines, per file and in total."""
    if not file_changes:
        return ""
    width = max(len(change.path) for change in file_changes)
    rows = [f" {change.path:<{width}} | {_counts(change, color)}" for change in file_changes]
    added = sum(change.added for change in file_changes)
    removed = sum(change.removed for change in file_changes)
    files = count_files(sum(change.files for change in file_changes))
    return "".join(f"{row}\n" for row in (*rows, f" {files} changed, {added} added, {removed} removed"))


def _counts(change: Change, color: bool) -> str:
    return " ".join((paint(f"+{change.added}", "green", color), paint(f"-{change.removed}", "red", color)))


def _change(step: Step, path: str) -> Change:
    old_name = "/dev/null" if step.old is None else f"a/{path}"
    new_name = "/dev/null" if step.new is None else f"b/{path}"
    diff = difflib.unified_diff(_lines(step.old), _lines(step.new), old_name, new_name, n=_CONTEXT_LINES)
    lines = tuple(_with_end_marks(diff))
    hunks = lines[2:]
    added = sum(line.startswith("+") for line in hunks)
    removed = sum(line.startswith("-") for line in hunks)
    return Change(path, lines, added, removed)


def _summary(core: CoreChange, path: str) -> Change:
    files = [_change(step, step.path) for step in core.steps]
    added = sum(change.added for change in files)
    removed = sum(change.removed for change in files)
    line = f"{path}: {count_files(len(files))} would change. Pass --core to show the changes."
    return Change(path, (line,), added, removed, len(files))


def _lines(text: str | None) -> list[str]:
    """Split at LF only, as git does. `str.splitlines` also splits at other characters."""
    return io.StringIO(text, newline="\n").readlines()


def _with_end_marks(lines: Iterator[str]) -> Iterator[str]:
    for line in lines:
        yield line.removesuffix("\n")
        if not line.endswith("\n"):
            yield "\\ No newline at end of file"


def _colorize(line: str, color: bool) -> str:
    style = next((style for prefix, style in _STYLES.items() if line.startswith(prefix)), "")
    return paint(line, style, color) if style else line
