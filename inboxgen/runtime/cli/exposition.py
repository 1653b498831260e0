"""Writes gauges in the Prometheus text exposition format."""

import json
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

Labels = Mapping[str, object]


class Gauges(NamedTuple):
    """The values of several gauges."""

    rows: list[dict[str, Any]]  # for --json
    text: str


def format_gauge(
    metric: str, help_text: str, samples: Iterable[tuple[Labels, object]]
) -> list[str]:
    """Return the lines of one gauge."""
    lines = [f"# HELP {metric} {help_text}", f"# TYPE {metric} gauge"]
    lines += [f"{metric}{_format_labels(labels)} {value}" for labels, value in samples]
    return lines


def _format_labels(labels: Labels) -> str:
    pairs = [
        f"{name}={json.dumps(str(value), ensure_ascii=False)}"
        for name, value in labels.items()
    ]
    return "{" + ",".join(pairs) + "}"
