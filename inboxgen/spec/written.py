"""Questions about a spec as it is written, without its defaults and its validation."""

from pathlib import Path

from inboxgen.spec.reading import read
from inboxgen.spec.report import Report
from inboxgen.spec.source import parse
from inboxgen.spec.spelling.translation import translate
from inboxgen.spec.standalone import runtime_options


def written_keys(path: Path) -> frozenset[str]:
    """Return the top-level keys of a spec in our own spelling, or none if it cannot be parsed."""
    report = _parsed(path)
    return frozenset(report.children() if report else ())


def options_adding_runtime(path: Path) -> list[str]:
    """Describe the options that need the runtime, if the valid spec at `path` omits `runtime`."""
    report = _parsed(path)
    if report is None or report.has("runtime"):
        return []
    return list(dict.fromkeys(option for _, option in runtime_options(report)))


def _parsed(path: Path) -> Report | None:
    report = Report(path.as_posix())
    text = read(path, report)
    if text is None or (data := parse(text, report)) is None:
        return None
    translate(data, report)
    return report
