"""Plots the latest results of the `handler` and `workers` benchmarks with the project's aims.

Run: python -m tests.benchmarks.plot
"""

from argparse import ArgumentParser
from pathlib import Path
from typing import NamedTuple

from matplotlib import rc_context
from matplotlib.figure import Figure

from tests.benchmarks.figures import ROOT, load, print_header, print_row


class Row(NamedTuple):
    title: str
    aim: float


# By the name under which a benchmark saves the ratio.
ROWS = {
    "psycopg": Row("`consume_*` on psycopg against no inbox, 1 ms", 0.9),
    "hand-written": Row("The same against a hand-written claim, loopback", 0.95),
    "asyncpg": Row("`consume_*` on asyncpg against no inbox, 1 ms", 0.68),
    "kafka": Row("Kafka worker against a plain consumer, 1 ms", 0.88),
    "rabbitmq": Row("RabbitMQ worker against a plain consumer, 1 ms", 0.88),
    "kafka-batch": Row("Kafka worker with `batch: each`, 1 ms", 2.8),
    "rabbitmq-batch": Row("RabbitMQ worker with `batch: each`, 1 ms", 2.8),
}


def draw(ratios):
    # An opaque background keeps the text readable on a dark page.
    figure = Figure(figsize=(9, 3.4), layout="constrained", facecolor="white")
    axes = figure.subplots()
    titles = [row.title.replace("`", "") for row in ratios]
    medians = [ratio.median for ratio in ratios.values()]
    below = [ratio.median - ratio.low for ratio in ratios.values()]
    above = [ratio.high - ratio.median for ratio in ratios.values()]
    axes.barh(titles, medians, xerr=[below, above], capsize=3, color="lightsteelblue", label="Median and range")
    axes.scatter([row.aim for row in ratios], titles, marker="|", s=420, linewidths=2, color="firebrick", label="Aim")
    for title, middle in zip(titles, medians, strict=True):
        axes.annotate(f"{middle:.2f}", (0, title), xytext=(5, 0), textcoords="offset points", va="center")
    axes.axvline(1, color="gray", linestyle=":", label="Baseline")
    axes.invert_yaxis()
    axes.spines[["top", "right"]].set_visible(False)
    axes.set_xlabel("Relative throughput on PostgreSQL (higher is faster)")
    axes.legend(loc="upper right", frameon=False, markerscale=0.6)
    return figure


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--output", type=Path, default=ROOT / "docs" / "throughput.svg")
    options = parser.parse_args()
    try:
        ratios = {row: load(name) for name, row in ROWS.items()}
    except FileNotFoundError as error:
        parser.error(f"{error.filename} is missing. Run the `handler` and `workers` benchmarks first.")

    print_header("Relative throughput", "Median and range", "Aim")
    for row, ratio in ratios.items():
        print_row(row.title, ratio, row.aim)
    # Keep text as text, and make the file depend only on the figures.
    with rc_context({"svg.fonttype": "none", "svg.hashsalt": "throughput"}):
        draw(ratios).savefig(options.output, metadata={"Date": None})


if __name__ == "__main__":
    main()
