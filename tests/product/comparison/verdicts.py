"""Decides whether the checkout does worse than the previous release. A run has one of three outcomes:

right   The delivery succeeds, and its marker and exactly the expected rows are stored.
raises  The delivery raises and stores nothing, so the message is redelivered.
loses   Anything else, such as a marker without its rows, or rows without a marker.
"""

from collections import Counter, defaultdict
from typing import NamedTuple

OUTCOMES = ("right", "raises", "loses")  # The best first.


class Result(NamedTuple):
    outcome: str
    explanation: str


class Change(NamedTuple):
    """A program's outcome with the previous release, and its worse one with the checkout."""

    program: str
    old: str
    new: str


def regressions(released, current):
    """Return the variants of each change for the worse."""
    variants = defaultdict(list)
    for (program, variant), new in current.items():
        if new.outcome == "right":
            continue
        old = released[program, variant]
        if OUTCOMES.index(new.outcome) > OUTCOMES.index(old.outcome):
            variants[Change(program, old.outcome, new.outcome)].append(variant)
    return variants


def table(results_by_release):
    """Return the number of runs with each outcome, as a Markdown table."""
    lines = ["| Release | Programs | Runs | Right | Raise | Lose |", "|---|---|---|---|---|---|"]
    for release, results in results_by_release.items():
        counts = Counter(result.outcome for result in results.values())
        programs = {program for program, _ in results}
        cells = [release, len(programs), len(results), *(counts[outcome] for outcome in OUTCOMES)]
        lines.append(f"| {' | '.join(map(str, cells))} |")
    return "\n".join(lines)
