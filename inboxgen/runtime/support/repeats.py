"""Keeps a problem that recurs from flooding the log."""

from collections.abc import Hashable
from logging import Filter, Logger, LogRecord
from pathlib import Path
from threading import RLock
from time import monotonic
from traceback import walk_tb
from typing import NamedTuple

from .text import printable_traceback

_REPEAT_SECONDS = 300
_MAX_PROBLEMS = 1000
_RUNTIME_FOLDER = str(Path(__file__).parents[1])


class Occurrence(NamedTuple):
    """One occurrence of a problem."""

    number: int  # from 1
    is_due: bool  # whether to log it in full


class Repeats:
    """Counts the most recent problems. Threads can share it."""

    def __init__(self) -> None:
        # Each problem's count, and the time at which it is due again.
        self._problems: dict[Hashable, tuple[int, float]] = {}
        self._lock = RLock()  # a client can log from a finalizer

    def record(self, problem: Hashable) -> Occurrence:
        """Count an occurrence. The first is due, and then one in each interval."""
        with self._lock:
            now = monotonic()
            count, due_at = self._problems.pop(problem, (0, now))
            is_due = now >= due_at
            if is_due:
                due_at = now + _REPEAT_SECONDS
            self._problems[problem] = (count + 1, due_at)
            if len(self._problems) > _MAX_PROBLEMS:
                del self._problems[next(iter(self._problems))]
        return Occurrence(count + 1, is_due)


def filter_tracebacks(log: Logger) -> None:
    """Make the tracebacks in `log` printable, and replace most repeats with a count."""
    if not any(isinstance(existing, _TracebackFilter) for existing in log.filters):
        log.addFilter(_TracebackFilter())


class _TracebackFilter(Filter):
    def __init__(self) -> None:
        super().__init__()
        self._repeats = Repeats()

    def filter(self, record: LogRecord) -> bool:
        error = record.exc_info[1] if record.exc_info else None
        if error is None:
            return True
        occurrence = self._repeats.record(_signature(error))
        if occurrence.number > 1:
            record.msg = f"{record.msg}; traceback seen {occurrence.number} times"
        if occurrence.is_due:
            # If `exc_text` is set, a formatter prints it in place of `exc_info`.
            record.exc_text = printable_traceback(error)
        else:
            record.exc_info = None
        return True


def _signature(error: BaseException) -> Hashable:
    """Return a traceback's classes and lines. Its texts can differ for each message."""
    parts: list[object] = []
    seen: set[int] = set()
    pending: list[BaseException | None] = [error]
    while pending:
        current = pending.pop()
        if current is None or id(current) in seen:
            continue
        seen.add(id(current))
        parts.append(type(current))
        parts += _source_lines(current)
        pending.append(current.__cause__ or current.__context__)
        if issubclass(type(current), BaseExceptionGroup):
            pending += getattr(current, "exceptions", ())
    return tuple(parts)


def _source_lines(error: BaseException) -> list[tuple[str, int]]:
    frames = walk_tb(error.__traceback__)
    lines = [(frame.f_code.co_filename, number) for frame, number in frames]
    # A retry reaches the handler through other lines of the runtime.
    callers = [line for line in lines[:-1] if not line[0].startswith(_RUNTIME_FOLDER)]
    return callers + lines[-1:]
