"""Complete a hand-written spec that has no `inbox`, before its first `new`.

The settings are written into the spec, so that later runs depend neither on the file's name nor on any detection.
"""

from pathlib import Path

from inboxgen.cli.output import print_message, print_result
from inboxgen.cli.starter.detected_settings import detect_application, detected_settings
from inboxgen.cli.starter.webhook_worker import WORKER, with_worker
from inboxgen.diagnostics import Diagnostic, Location, SpecError
from inboxgen.diagnostics.report import printable
from inboxgen.repository.plan.apply import edit
from inboxgen.repository.reading import decode_file
from inboxgen.spec import load, written_keys
from inboxgen.spec.first_spec import Completion, completion_obstacle, indentation, name_from_file
from inboxgen.spec.hints.fixes import for_unwritten_name
from inboxgen.spec.reading import read
from inboxgen.spec.report import Report

_HEADING = "# Added by inboxgen. Except for `inbox`, you may edit these settings."
# The keys of a group depend on each other. `app` is left out: with `app.metadata`, a test's create_all() would need a
# database that `dialects` may lack.
_GROUPS = (("extras",), ("api",), ("package", "import_name"), ("tests",), ("migrations",))


def missing_settings(path: Path) -> Completion | None:
    """Return what completes a spec without `inbox`. Raises SpecError if it has another mistake."""
    written = written_keys(path)
    if not written or "inbox" in written or completion_obstacle(path):
        return None
    return _complete(path, written)


def complete_spec(path: Path, completion: Completion, *, dry_run: bool) -> None:
    """Write the settings, and print them. Raises SpecError, and leaves the file as it was, if the write fails."""
    try:
        if not dry_run:
            edit(path, decode_file(path), completion.text)
    except OSError as error:
        fix = for_unwritten_name(f"the write failed: {error.strerror}")
        location = Location(path.as_posix())
        raise SpecError([Diagnostic(location, "E202", "required key `inbox` is missing", fix=fix)]) from None
    print_result(f"update {printable(path.as_posix())}\n")
    print_settings(path, completion, verb="would add" if dry_run else "added")


def print_settings(path: Path, completion: Completion, *, verb: str) -> None:
    """Show the lines that complete the spec."""
    settings = "".join(f"  {line}\n" for line in completion.settings)
    print_message(f"note: {verb} to {printable(path.as_posix())}:\n{settings}")


def _complete(path: Path, written: frozenset[str]) -> Completion:
    """Add the settings that the author has neither written nor ruled out."""
    name, indent = name_from_file(path), indentation(path)
    text = (read(path, Report(path.as_posix())) or "").removesuffix("\n")
    completion = _appending(Completion(f"{text}\n\n{indent}{_HEADING}\n", ()), [f"inbox: {name}"], indent)
    inbox = load(path, completed=completion.text)
    # A route runs in the async application. Another client, such as Dramatiq, may be what runs the sync tasks.
    application = detect_application(path.parent, standalone=True, has_generated_receiver=inbox.is_webhook)
    settings = detected_settings(application, name)
    for group in filter(written.isdisjoint, _GROUPS):
        lines = [f"{key}: {settings[key]}" for key in group if key in settings]
        if lines and (inbox.standalone or "extras" not in group):
            completion = _if_valid(path, _appending(completion, lines, indent)) or completion
    if text := with_worker(completion.text, inbox):
        lines = [] if "dead_letters" in written else ["dead_letters: true"]
        proposed = Completion(text, (*completion.settings, f"broker: {{..., {WORKER}}}"))
        completion = _if_valid(path, _appending(proposed, lines, indent)) or completion
    return completion


def _appending(completion: Completion, lines: list[str], indent: str) -> Completion:
    return Completion(completion.text + "".join(f"{indent}{line}\n" for line in lines), (*completion.settings, *lines))


def _if_valid(path: Path, proposed: Completion) -> Completion | None:
    try:
        load(path, completed=proposed.text)
    except SpecError:  # For example, an option needs the runtime, or the spec has `dead_letters: false`.
        return None
    return proposed
