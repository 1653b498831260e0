"""The warning for a revision whose `create_all()` conflicts with `app.metadata`."""

from collections.abc import Sequence

from inboxgen.diagnostics.report import printable


def format_create_all_warning(calls: Sequence[str], exclusion: str = "", creation: str = "") -> str:
    """Name the `calls` and both remedies, or return an empty string. The other arguments extend the remedies."""
    if not calls:
        return ""
    return printable(
        f"warning: a revision calls create_all(): {', '.join(calls)}\n"
        "  why: with `app.metadata` in the spec, that call creates the inbox's tables before the inbox's revisions "
        "do, which breaks the migration of an empty database\n"
        f"  fix: exclude the inbox's tables from that create_all(){exclusion}\n"
        "   or: remove `app.metadata` from the spec, and create the inbox's tables wherever a database is built "
        f"without the migrations{creation}\n"
    )
