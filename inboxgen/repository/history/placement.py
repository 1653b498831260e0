"""Check that the spec names the database and the history that the inbox's revisions belong to."""

import json
from collections.abc import Collection
from dataclasses import replace

from inboxgen.diagnostics import Diagnostic, Location, RepositoryError
from inboxgen.diagnostics.fixes import Rerun, format_fix
from inboxgen.model import FileKind, Inbox
from inboxgen.repository.history.renames import recorded_revisions
from inboxgen.repository.lock.file import Lock
from inboxgen.repository.lock.scripts import scripted_revisions
from inboxgen.repository.revisions.databases import Databases
from inboxgen.repository.revisions.graph import AlembicEnvironment
from inboxgen.repository.tree import Presence, Repository
from inboxgen.runtime.support.shell import quote
from inboxgen.spec import normal_form

_NAME_IT = "name the one that your handlers write to in the spec"


def check_database(inbox: Inbox, databases: Databases | None, *, has_revisions: bool) -> None:
    """Raise RepositoryError (R517) unless `migrations.database` fits the environment.

    A tree that has revisions may omit the setting, because the revisions of earlier releases do not name a database.
    """
    name = inbox.migrations.database
    if databases is None:
        if name is not None:
            raise _error(
                inbox,
                "R517",
                f"the spec names the database {_quoted(name)}, but Alembic migrates only one database",
                "neither env.py nor script.py.mako passes `engine_name` to the revisions, so they could not run",
                "remove `migrations: {database: ...}` from the spec",
            )
    elif name is None:
        if not has_revisions:
            what = f"Alembic migrates several databases{_listed(databases)}"
            why = "each revision runs once per database, and must know which one gets the inbox"
            raise _error(inbox, "R517", what, why, f"{_NAME_IT}: {_example(databases)}")
    elif databases.are_all_known and name not in databases.names:
        what = f"{_quoted(name)} is not one of Alembic's databases{_listed(databases)}"
        why = "the revisions would skip every database, and never create the inbox"
        raise _error(inbox, "R517", what, why, f"{_NAME_IT}: {_example(databases)}")


def unnamed_database_warning(inbox: Inbox, databases: Databases | None, spec: str) -> tuple[str, ...]:
    """Return a warning about a new revision if Alembic will pass it an `engine_name` that it does not accept."""
    if databases is None or inbox.migrations.database is not None:
        return ()
    warning = (
        f"warning: the new revision cannot run, because Alembic migrates several databases{_listed(databases)}. "
        f"Set {_example(databases)} in the spec, then run `inboxgen new {quote(spec)} --amend`"
    )
    return (warning,)


def with_current_database(
    inbox: Inbox,
    lock: Lock,
    environment: AlembicEnvironment,
    accepted: Collection[str],
    repository: Repository,
    spec: str,
) -> Lock:
    """Return the lock file with the spec's database, so that every new revision is written for it.

    Raises RepositoryError (R518) if it has changed, unless the user has adapted the existing revisions. `accepted`
    has the paths given to `--accept`.
    """
    recorded = lock.inbox
    before = recorded.migrations.database
    after = inbox.migrations.database
    if before == after:
        return lock
    entries = (lock.entry(revision.path) for revision in environment.revisions.values())
    revisions = [entry.path for entry in entries if entry and entry.kind == FileKind.IMMUTABLE]
    # Before the setting existed, a revision ran with several databases only after an edit.
    adapted = {*accepted, *(lock.accepted if before is None else ())}
    if unadapted := sorted(set(revisions) - adapted):
        accept = Rerun(spec, tuple(("--accept", repository.shown(path)) for path in unadapted))
        fix = "restore the setting; "
        if len(revisions) == 1:
            fix += "if no database has applied the revision: `{amend}`; "
        fix += "or adapt `upgrade()` and `downgrade()` in each revision, then run `{accept}`"
        raise _error(
            inbox,
            "R518",
            f"`migrations.database` changed from {_quoted(before)} to {_quoted(after)} after the first revision",
            "the existing revisions were written for the old value, and no revision moves an inbox between databases",
            format_fix(fix, amend=Rerun(spec).adding("--amend"), accept=accept),
        )
    migrations = replace(recorded.migrations, database=after)
    return replace(lock, spec_lines=normal_form(replace(recorded, migrations=migrations)))


def check_history(inbox: Inbox, lock: Lock, environment: AlembicEnvironment, repository: Repository) -> None:
    """Raise RepositoryError (R518) if the last generated revision exists, but in another of Alembic's histories."""
    if not lock.head or lock.head in environment.revisions:
        return
    paths = [path for path, revision_id in recorded_revisions(lock).items() if revision_id == lock.head]
    is_in_place = any(repository.read(path).presence is Presence.FILE for path in paths)
    before = lock.inbox.migrations
    # If the file is not at its recorded path, only the spec shows whether it was renamed or deleted.
    if is_in_place or before.section != inbox.migrations.section:
        folders = ", ".join(map(repository.shown, environment.version_folders))
        raise _error(
            inbox,
            "R518",
            f"the spec now selects the history in {folders}, which does not have the inbox's revision {lock.head}",
            "the next revision must descend from it, and no revision moves an inbox between histories",
            "restore `section` and `alembic` under `migrations`, and the `version_locations` that they select; "
            "or move the inbox's revisions into this history. If you changed that id, see `inboxgen explain R421`",
        )


def reject_script_as_parent(inbox: Inbox, lock: Lock, environment: AlembicEnvironment | None, spec: str) -> None:
    """Raise RepositoryError (R519) if the spec now uses Alembic, but its last revision exists only as SQL scripts."""
    if not inbox.migrations.enabled or lock.head not in scripted_revisions(lock):
        return
    if lock.head in recorded_revisions(lock).values() or (environment and lock.head in environment.revisions):
        return
    if lock.inbox.migrations.enabled:
        return
    raise _error(
        inbox,
        "R519",
        f"revision {lock.head} was generated with `migrations: none`, so Alembic does not have it",
        "the next revision must descend from one that leaves the database with the inbox's current schema",
        format_fix(
            "restore `migrations: none`; or write an Alembic revision that makes the scripts' changes, then run "
            "`{squashed}`. See `inboxgen explain R519`",
            squashed=Rerun(spec).adding("--squashed"),
        ),
    )


def _quoted(name: str | None) -> str:
    return "none" if name is None else json.dumps(name, ensure_ascii=False)


def _listed(databases: Databases) -> str:
    names = [_quoted(name) if name else '"" (the default)' for name in databases.names]
    if names and not databases.are_all_known:
        names.append("and others")
    return f": {', '.join(names)}" if names else ""


def _example(databases: Databases) -> str:
    return f"`migrations: {{database: {_quoted(databases.names[0]) if databases.names else 'NAME'}}}`"


def _error(inbox: Inbox, code: str, what: str, why: str, fix: str) -> RepositoryError:
    return RepositoryError([Diagnostic(Location(inbox.spec_path), code, what, why, fix)])
