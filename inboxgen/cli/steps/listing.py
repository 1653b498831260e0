"""Number the manual steps of a run."""

from collections.abc import Sequence


def format_steps(heading: str, steps: Sequence[str]) -> str:
    """List the steps under a heading, or return nothing if there are none."""
    lines = [f"  {number}. {text}\n" for number, text in enumerate(steps, 1)]
    return f"{heading}:\n{''.join(lines)}" if lines else ""
