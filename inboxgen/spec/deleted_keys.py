"""Rejects the keys that earlier releases wrote into specs, and says how to delete them."""

from collections.abc import Iterator
from typing import Any

from inboxgen.spec.report import Loc, Report
from inboxgen.spec.spelling.table import fold

_REASONS = {
    ("on_lock_timeout",): "a lock timeout always raises",
    ("app", "scoped_sessions"): "`extras` decides whether a standalone package supports scoped sessions",
}
_REDELIVER = (
    "`consume_*` raises after a lock timeout, so check that your code has the message redelivered after an exception"
)


def reject_deleted_keys(data: dict[str, Any], report: Report) -> None:
    """Raise SpecError if the spec has such a key. The other rules would take it for an option, and mislead."""
    found = list(_deleted_keys(data))
    for loc, why, value in found:
        fix = _deletion(loc, report)
        if len(loc) == 1 and fold(str(value)) == "return":
            why = "a caller that acknowledges after a lock timeout loses the message"
            fix = f"{fix}; {_REDELIVER}"
        report.key(loc, "E201", f"the key `{loc[-1]}` no longer exists", why, fix)
    if found:
        report.stop()


def _deleted_keys(data: dict[str, Any]) -> Iterator[tuple[Loc, str, object]]:
    """Yield the path, the reason and the value of each deleted key, in any letter case."""
    for (*parent, name), why in _REASONS.items():
        section = data.get(parent[0]) if parent else data
        if isinstance(section, dict):
            yield from (((*parent, key), why, value) for key, value in section.items() if fold(key) == fold(name))


def _deletion(loc: Loc, report: Report) -> str:
    """Say what to delete, so that no other setting is lost and no empty section remains."""
    is_only_key = len(loc) > 1 and len(report.children(*loc[:-1])) == 1
    whole = loc[:-1] if is_only_key else loc
    line = report.keys[loc].line
    keys_on_line = {key for key, position in report.keys.items() if position.line == line}
    if keys_on_line == {whole, loc} and report.values[loc].line == line:
        return "delete this line"
    if is_only_key:
        return f"delete `{report.spelling(whole)}`, which has no other key"
    return f"delete `{loc[-1]}` and its value, and keep the other keys"
