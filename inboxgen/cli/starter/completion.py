"""Complete a hand-written spec that has no `inbox`, before its first `new`.

The settings are written into the spec, so that later runs depend neither on the file's name nor on any detection.
"""

from __future__ import annotations

from pathlib import Path

from inboxgen.cli.output import print_message, print_result
from inboxgen.cli.starter.detected_settings import detect_application, detected_settings
from inboxgen.diagnostics import Diagnostic, Location, SpecError
from inboxgen.diagnostics.report import printable
from inboxgen.repository.plan.apply import append
from inboxgen.spec import load, written_keys
from inboxgen.spec.first_spec import completion_obstacle, indentation, name_from_file
from inboxgen.spec.hints.fixes import for_unwritten_name

_HEADING = "# Added by inboxgen. Except for `inbox`, you may edit these settings."
# The keys of a group depend on each other. `app` is left out: with `app.metadata`, a test's create_all() would need a
# database that `dialects` may lack.
_GROUPS = (("extras",), ("api",), ("package", "import_name"), ("tests",), ("migrations",))


def missing_settings(path: Path) -> tuple[str, ...]:
    """Return the lines that complete a spec without `inbox`. Raises SpecError if it has another mistake."""
    written = written_keys(path)
    if not written or "inbox" in written or completion_obstacle(path):
        return ()
    return tuple(_missing_lines(path, written))


def complete_spec(path: Path, lines: tuple[str, ...], *, dry_run: bool) -> None:
    """Append `lines`, and print them. Raises SpecError, and leaves the file as it was, if the write fails."""
    try:
        if not dry_run:
            append(path, ["", indentation(path) + _HEADING, *lines])
    except OSError as error:
        fix = for_unwritten_name(f"the write failed: {error.strerror}")
        location = Location(path.as_posix())
        raise SpecError([Diagnostic(location, "E202", "required key `inbox` is missing", fix=fix)]) from None
    print_result(f"update {printable(path.as_posix())}\n")
    print_settings(path, lines, verb="would add" if dry_run else "added")


def print_settings(path: Path, lines: tuple[str, ...], *, verb: str) -> None:
    """Show the lines that complete the spec."""
    settings = "".join(f"  {line.lstrip()}\n" for line in lines)
    print_message(f"note: {verb} to {printable(path.as_posix())}:\n{settings}")


def _missing_lines(path: Path, written: frozenset[str]) -> list[str]:
    """Return the settings that the author has neither written nor ruled out."""
    name, indent = name_from_file(path), indentation(path)
    lines = [f"{indent}inbox: {name}"]
    inbox = load(path, appended=lines)
    # A route runs in the async application. Another client, such as Dramatiq, may be what runs the sync tasks.
    application = detect_application(path.parent, standalone=True, has_generated_receiver=inbox.is_webhook)
    settings = detected_settings(application, name)
    for group in filter(written.isdisjoint, _GROUPS):
        proposed = [f"{indent}{key}: {settings[key]}" for key in group if key in settings]
        if not proposed or ("extras" in group and not inbox.standalone):
            continue
        try:
            inbox = load(path, appended=lines + proposed)
        except SpecError:  # For example, an option needs the runtime, or the broker's client is not async.
            continue
        lines += proposed
    return lines
