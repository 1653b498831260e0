"""Keep the files that `--amend` replaces, and say how to revert them on a database that has applied them.

Version control may not have these files, because a first revision is often amended before any commit.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePosixPath

from inboxgen.diagnostics.commands import as_phrase, make_folder, move
from inboxgen.repository.lock.file import Lock, PendingRevision
from inboxgen.repository.plan.planner import Plan
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.runtime.support.shell import quote

REPLACED_FOLDER = ".inboxgen-replaced"
"""Holds the copies, next to the spec."""

_IF_DEPLOYED = (
    "  but if it is deployed, undo this run instead, because reverting can delete data: delete the new files, "
    "restore the old ones, the lock file and the generated files from Git, and run again without --amend\n"
    "  only for a database whose data you can lose:"
)
_BRANCH_LABELS = re.compile(r"^branch_labels = \(.*\)$", re.MULTILINE)


def with_recovery(plan: Plan, amended: Lock, environment: AlembicEnvironment | None) -> Plan:
    """Add the copies of the replaced files to the plan, and a note on how to use them.

    `amended` is the lock file in which the replaced revisions are pending, and `environment` still has them. A revision
    that the plan writes as a leading one again, such as a schema upgrade revision, is not replaced.
    """
    old = [revision for revision in amended.pending_revisions if revision not in plan.leading]
    if not old:
        return plan
    texts = {step.path: step.old for step in plan.steps if step.old is not None}
    copies: dict[str, str] = {}
    ways = []
    known = environment.revisions.values() if environment else ()
    readable = {revision.id: revision.path for revision in known if revision.path in texts}
    if environment and all(revision.revision in readable for revision in old):
        # A regenerated revision has the same id and parent, so its new file reverts it.
        gone = [readable[revision.revision] for revision in old if revision.revision != plan.after.head]
        # Alembic rejects two revisions with the same label, and the downgrade's target does not need it.
        copies = {_revision_copy(path): _BRANCH_LABELS.sub("branch_labels = None", texts[path]) for path in gone}
        ways.append(_alembic_steps(plan, gone, environment.command.downgrade_phrase(old[0].revision)))
    scripts = [_down_scripts(revision.revision, texts) for revision in reversed(old)]
    if all(scripts):
        copies |= {_script_copy(path): texts[path] for paths in scripts for path in paths}
        ways.append(_script_steps(plan, scripts, is_alternative=bool(ways)))
    if copies:
        copies[f"{REPLACED_FOLDER}/.gitignore"] = "*\n"
    note = "\n".join((_summary(plan, amended, old), _IF_DEPLOYED, *ways))
    return replace(plan, copies=copies, notes=(*plan.notes, note))


def _summary(plan: Plan, amended: Lock, old: Sequence[PendingRevision]) -> str:
    unchanged = {amended.head, *(revision.revision for revision in amended.pending_revisions if revision not in old)}
    written = dict.fromkeys((*(revision.revision for revision in plan.leading), plan.after.head))
    new_ids = ", ".join(revision for revision in written if revision not in unchanged)
    old_ids = ", ".join(revision.revision for revision in old)
    outcome = "regenerated" if new_ids == old_ids else f"replaced by {new_ids}" if new_ids else "removed"
    if len(old) == 1:
        return f"revision {old_ids} was {outcome}: if a database has applied it, first revert it there"
    return f"revisions {old_ids} were {outcome}: if a database has applied any of them, first revert them there"


def _alembic_steps(plan: Plan, paths: Sequence[str], downgrade: str) -> str:
    """Describe a downgrade during which the revisions at `paths` are back in their folder."""
    if not paths:
        return f"  revert: {downgrade}"
    shown = plan.repository.shown
    restore = [move(shown(_revision_copy(path)), shown(path)) for path in paths]
    remove = [move(shown(path), shown(_revision_copy(path))) for path in paths]
    folder = PurePosixPath(paths[0]).parent
    if all(PurePosixPath(entry.path).parent != folder for entry in plan.after.entries):  # This run may remove it.
        restore.insert(0, make_folder(shown(str(folder))))
    return "\n".join(
        (
            f"  restore the old files: {as_phrase(*restore)}",
            f"  on each such database: {downgrade}",
            f"  put them away again: {as_phrase(*remove)}",
        )
    )


def _script_steps(plan: Plan, scripts: Sequence[Sequence[str]], *, is_alternative: bool) -> str:
    """Name the copies of the downgrade scripts. Each revision has one for each dialect."""
    shown = (" or ".join(quote(plan.repository.shown(_script_copy(path))) for path in paths) for paths in scripts)
    return f"  {'without Alembic, ' if is_alternative else ''}apply {', then '.join(shown)}"


def _down_scripts(revision: str, texts: Mapping[str, str]) -> list[str]:
    return [path for path in texts if path.endswith(".down.sql") and f"_{revision}_" in PurePosixPath(path).name]


def _revision_copy(path: str) -> str:
    """Return the path of a revision's copy, with a suffix that Alembic and linters ignore."""
    return f"{REPLACED_FOLDER}/{PurePosixPath(path).name}.old"


def _script_copy(path: str) -> str:
    *_, dialect, name = (part for part in PurePosixPath(path).parts if part != "down")
    return f"{REPLACED_FOLDER}/{dialect}/{name}"
