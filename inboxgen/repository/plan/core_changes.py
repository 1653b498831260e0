"""Set the changes to the copied modules apart, so that the commands can report them in one line."""

from collections.abc import Sequence
from dataclasses import dataclass

from inboxgen.repository.lock.core_folder import core_folders
from inboxgen.repository.plan.decisions import Action, Step


@dataclass(frozen=True, slots=True)
class CoreChange:
    """The steps that change one `_core` folder, and what they do to the folder as a whole."""

    folder: str
    action: Action
    steps: tuple[Step, ...]


def split_core(steps: Sequence[Step]) -> tuple[tuple[Step, ...], tuple[CoreChange, ...]]:
    """Return the changes outside `_core`, and those inside."""
    cores = [_core_change(steps, folder) for folder in core_folders(step.path for step in steps)]
    inside = {step.path for core in cores for step in core.steps}
    outside = tuple(step for step in steps if step.is_change and step.path not in inside)
    return outside, tuple(core for core in cores if core.steps)


def count_files(count: int) -> str:
    """Return a number of files as text."""
    return "1 file" if count == 1 else f"{count} files"


def _core_change(steps: Sequence[Step], folder: str) -> CoreChange:
    prefix = f"{folder}/"
    actions = {step.action for step in steps if step.path.startswith(prefix)}
    action = actions.pop() if len(actions) == 1 else Action.UPDATE
    return CoreChange(folder, action, tuple(step for step in steps if step.is_change and step.path.startswith(prefix)))
