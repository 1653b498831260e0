"""Add the handler's move to R603's fix, so that following it does not end in R409."""

from posixpath import dirname

from inboxgen.changes.consumers import as_renamed, rename_rejection
from inboxgen.diagnostics import RepositoryError
from inboxgen.diagnostics.commands import as_phrase, make_folder, move
from inboxgen.model import Inbox
from inboxgen.pipeline.history import StartingPoint
from inboxgen.pipeline.loading import LoadedSpec
from inboxgen.repository.history.conflicts import moved_handlers


def with_handler_move(error: RepositoryError, loaded: LoadedSpec, start: StartingPoint) -> RepositoryError:
    """Complete the fix for a renamed consumer, if its handler is still at the old path."""
    if start.lock is None or [found.code for found in error.diagnostics] != ["R603"]:
        return error
    recorded = start.lock.inbox
    renamed = as_renamed(recorded, loaded.inbox)
    commands = _move_commands(renamed, loaded) if renamed else []
    if not commands:
        return error
    return RepositoryError([rename_rejection(recorded, loaded.inbox, as_phrase(*commands))])


def _move_commands(renamed: Inbox, loaded: LoadedSpec) -> list[str]:
    repository = loaded.workspace.repository
    commands = []
    for new, recorded in moved_handlers(renamed, loaded.workspace.lock).items():
        old = loaded.moved.get(recorded, recorded)
        if not repository.locate(repository.module(old)).exists() or repository.locate(repository.module(new)).exists():
            continue
        is_package = repository.module(old) != old
        source, target = (repository.shown(path.removesuffix(".py") if is_package else path) for path in (old, new))
        commands += [make_folder(dirname(target)), move(source, target)]
    return commands
