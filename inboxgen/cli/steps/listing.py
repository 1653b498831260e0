"""Number the manual steps of a run, under one or two headings."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum


class Stage(Enum):
    """When a new inbox needs a step. The value is the heading of those steps."""

    NEXT = "Next"
    """The step makes the first message work, or prevents harm to the project's data or files."""

    BEFORE_PRODUCTION = "Before production"
    """The step can wait until then. No step of `NEXT` may depend on it."""


@dataclass(frozen=True, slots=True)
class ManualStep:
    """Something that the user must do after a run."""

    text: str
    stage: Stage


def at_stage(stage: Stage, texts: Iterable[str]) -> list[ManualStep]:
    """Return a step for each text."""
    return [ManualStep(text, stage) for text in texts]


def format_steps(steps: Sequence[ManualStep], *, is_first_run: bool) -> str:
    """List a first run's steps by stage. A later run has one list, because its inbox may already be in production."""
    texts_by_stage: dict[Stage, list[str]] = {stage: [] for stage in Stage}
    for step in steps:
        texts_by_stage[step.stage if is_first_run else Stage.NEXT].append(step.text)
    lines = []
    first_number = 1
    for stage, texts in texts_by_stage.items():
        if texts:
            lines.append(f"{stage.value}:\n")
            lines += [f"  {number}. {text}\n" for number, text in enumerate(texts, first_number)]
            first_number += len(texts)
    return "".join(lines)
