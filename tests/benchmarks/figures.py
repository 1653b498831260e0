"""Summarizes ratios, and prints them as Markdown."""

from pathlib import Path
from statistics import median
from typing import NamedTuple

ROOT = Path(__file__).parents[2]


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
