"""Summarizes ratios, prints them as Markdown, and keeps those that the plot shows."""

import json
from pathlib import Path
from statistics import median
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
SAVED = ROOT / "build" / "benchmarks"


class Ratio(NamedTuple):
    """The median and range of a ratio over the rounds."""

    median: float
    low: float
    high: float

    @classmethod
    def of(cls, numerators, denominators):
        """Divide within each round, because the machine's speed changes between rounds."""
        values = [top / bottom for top, bottom in zip(numerators, denominators, strict=True)]
        return cls(median(values), min(values), max(values))

    def __str__(self):
        return f"{self.median:.2f} ({self.low:.2f} to {self.high:.2f})"


def print_header(*titles):
    print()
    print_row(*titles)
    print("|" + "---|" * len(titles))


def print_row(*cells):
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def save(name, ratio):
    SAVED.mkdir(parents=True, exist_ok=True)
    (SAVED / f"{name}.json").write_text(json.dumps(ratio))


def load(name):
    """Return the ratio that was last saved under this name, or raise FileNotFoundError."""
    return Ratio(*json.loads((SAVED / f"{name}.json").read_text()))
