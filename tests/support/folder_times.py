"""Report how long each folder's tests took. `--durations` turns the report on."""

from collections import Counter
from itertools import chain

import pytest


def report_folder_times(terminal: pytest.TerminalReporter) -> None:
    seconds: Counter[str] = Counter()
    for report in chain(*terminal.stats.values()):
        if isinstance(report, pytest.TestReport):
            seconds[report.fspath.rpartition("/")[0]] += report.duration
    terminal.section("time by folder, summed over all processes")
    for folder, total in seconds.most_common():
        terminal.line(f"{total:6.0f}s {total / seconds.total():4.0%}  {folder}")
