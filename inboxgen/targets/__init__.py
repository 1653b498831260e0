"""Rendering of all output files, as a pure function of the spec, the lock file and Alembic's heads."""

from dataclasses import dataclass, replace

from inboxgen.changes.broker_names import reject_shared_names
from inboxgen.model import FileKind, Inbox, RenderedFile
from inboxgen.model.deployed import Deployed
from inboxgen.model.upgrades import BEHAVIOR_CHANGES, SCHEMA_UPGRADES
from inboxgen.names import CORE_FOLDER
from inboxgen.repository.lock.file import Features, Lock, PendingRevision
from inboxgen.repository.lock.scripts import is_migration_script
from inboxgen.repository.revisions.environment import new_environment
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.spec import normal_form
from inboxgen.spec.normal import format_history
from inboxgen.targets import alembic
from inboxgen.targets.behaviors import legacy_behaviors
from inboxgen.targets.broker_notes import broker_notes
from inboxgen.targets.history import history_of, without_dropped_versions
from inboxgen.targets.key_history import with_key_history
from inboxgen.targets.key_notes import key_notes
from inboxgen.targets.package import package_files
from inboxgen.targets.revision import render_revision
from inboxgen.targets.revision.recorded import earlier_schema, removed_dialect_entries
from inboxgen.targets.runtime_removal import reject_runtime_removal
from inboxgen.targets.sql import scripts
from inboxgen.targets.sql.selection import current_sql_files, script_notes, writes_migration_scripts
from inboxgen.targets.tests.concurrency import concurrency_test_files


@dataclass(frozen=True, slots=True)
class Tree:
    """The rendered files, and the state to record in the lock file.

    Attributes:
        lock: The next lock file, before planning adds the hashes, the version and the list of files. During a change
            that takes several releases, its spec is an intermediate state.
        parent: The parent of `lock.head`, if any.
        notes: The messages to print.
        order: The new revision's deployment notes.
        leading: The upgrade revision and all but the last change revision among the files.
        manual_steps: The manual steps of all the new revisions.
    """

    files: tuple[RenderedFile, ...]
    lock: Lock
    parent: str
    notes: tuple[str, ...] = ()
    order: str = ""
    leading: tuple[PendingRevision, ...] = ()
    manual_steps: tuple[str, ...] = ()


def render_tree(
    inbox: Inbox,
    lock: Lock | None,
    environment: AlembicEnvironment | None,
    *,
    init_alembic: bool = False,
    after: str = "",
    settled: bool = False,
) -> Tree:
    """Render every file of `inbox`, including a revision if the schema differs from the recorded one.

    `settled` means that every instance runs the code of the last change. Raises RepositoryError for an unsupported
    schema change, or if Alembic's heads do not determine a valid parent revision.
    """
    creates_environment = inbox.migrations.enabled and environment is None and init_alembic
    if creates_environment:
        environment = new_environment(alembic.INI, alembic.SCRIPT_FOLDER)
    inbox = replace(inbox, legacy_behaviors=legacy_behaviors(lock, settled=settled), history=history_of(inbox, lock))
    reject_runtime_removal(inbox, lock)
    revision = render_revision(inbox, lock, environment, after=after, settled=settled)
    inbox = without_dropped_versions(with_key_history(revision, lock))
    reject_shared_names(inbox)
    has_scripts = writes_migration_scripts(inbox, lock)
    files = (
        *package_files(inbox),
        *current_sql_files(inbox, lock),
        *concurrency_test_files(inbox),
        *(file for file in revision.files if has_scripts or not is_migration_script(file.path)),
        *(alembic.init_files(inbox) if creates_environment else ()),
    )
    notes = revision.notes + broker_notes(inbox, lock) + (key_notes(inbox) if revision.files else ())
    return Tree(
        # The package and its test share some of the runtime's modules.
        files=tuple(scripts.with_encoding(_with_header(file, inbox), inbox) for file in dict.fromkeys(files)),
        lock=Lock(
            spec_lines=normal_form(replace(inbox, leftover=None)),
            head=revision.id,
            unsettled=revision.unsettled,
            earlier=revision.earlier,
            protected=revision.id if revision.is_protected else "",
            absent=removed_dialect_entries(inbox, lock) if lock else (),
            features=Features(
                upgraded=tuple(sorted(SCHEMA_UPGRADES)),
                current=tuple(sorted(BEHAVIOR_CHANGES.keys() - inbox.legacy_behaviors)),
                legacy=inbox.legacy_behaviors,
            ),
            history=format_history(inbox.history),
        ),
        parent=revision.parent,
        notes=notes + script_notes(inbox, lock),
        order=revision.order,
        leading=revision.leading,
        manual_steps=revision.manual_steps,
    )


def deployed_inbox(inbox: Inbox, lock: Lock | None) -> Deployed:
    """Return `inbox` as `render_tree` generates it, including what an unsettled change keeps of the previous schema."""
    inbox = replace(inbox, legacy_behaviors=legacy_behaviors(lock, settled=False), history=history_of(inbox, lock))
    revision = render_revision(inbox, lock, None, after="")
    if lock is None or revision.files:
        # The id of a new revision depends on Alembic's heads, which are not read here.
        unnamed = replace(revision, id="that `inboxgen new` generates")
        return Deployed(without_dropped_versions(with_key_history(unnamed, lock)))
    inbox = without_dropped_versions(with_key_history(revision, lock))
    return Deployed(inbox, earlier_schema(lock.earlier, lock), lock.head)


def _with_header(file: RenderedFile, inbox: Inbox) -> RenderedFile:
    """Add the "Generated by" line to a file that later runs regenerate. Copied modules stay unchanged."""
    is_copy = file.path.startswith(f"{inbox.package}/{CORE_FOLDER}/")
    if file.kind is not FileKind.GENERATED or not file.text or is_copy:
        return file
    comment_prefix = "--" if file.path.endswith(".sql") else "#"
    spec_name = " ".join(inbox.spec_path.splitlines())  # A line break would end the comment.
    header = f"{comment_prefix} Generated by inboxgen from {spec_name}. Do not edit; change the spec instead."
    return replace(file, text=f"{header}\n{file.text}")
