"""Detect two specs of one project that write the same markers, so that each would skip the other's messages."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from inboxgen.diagnostics import Diagnostic, RepositoryError
from inboxgen.model import Effect, Inbox
from inboxgen.repository.diagnostics import rejection
from inboxgen.repository.lock.file import Lock, parse_lock, path_of
from inboxgen.repository.lock.pairing import locks_under, spec_next_to
from inboxgen.repository.project import project_folders
from inboxgen.repository.reading import search_text
from inboxgen.repository.tree import Repository
from inboxgen.spec import normal_form
from inboxgen.spec.normal import parse_history
from inboxgen.spec.paths import display_path


@dataclass(frozen=True)
class Neighbor:
    """Another spec whose markers can be in the same table. `path` is relative to the working directory."""

    path: str
    stored_names: frozenset[str]


def neighbors_of(inbox: Inbox, lock: Lock | None, repository: Repository) -> Iterator[Neighbor]:
    """Yield the project's other specs that have the same table, a common dialect and the same `database_label`."""
    project = project_folders(repository.root)[-1]
    own_lock = repository.locate(path_of(inbox.spec_path)).resolve()
    tables = _tables(inbox, lock)
    for path in locks_under(project):
        spec = spec_next_to(path)
        if spec is None or path.resolve() == own_lock or project_folders(path.parent)[-1] != project:
            continue
        try:
            other_lock = parse_lock(search_text(path), path.name)
            other = other_lock.inbox
        except (RepositoryError, ValueError):  # This is reported when the other spec is processed.
            continue
        is_same_database = other.database_label == inbox.database_label and set(other.dialects) & set(inbox.dialects)
        if is_same_database and tables & _tables(other, other_lock):
            yield Neighbor(display_path(spec), _stored_names(other))


def shared_markers(inbox: Inbox, lock: Lock | None, neighbors: list[Neighbor], spec: str) -> Iterator[Diagnostic]:
    """Yield R432 for a consumer that already shares its markers, and R431 for one that this edit would make do so."""
    recorded = lock.inbox if lock and lock.spec_lines else None
    has_markers = recorded is not None and _table(recorded) in _tables(inbox, lock)
    existing = _stored_names(recorded) if recorded and has_markers else frozenset()
    for neighbor in neighbors:
        for name in sorted(_stored_names(inbox) & neighbor.stored_names):
            detail = f"the consumer {name!r} of {neighbor.path}"
            yield rejection("R432" if name in existing else "R431", inbox.spec_path, spec, detail)


def with_separated_consumers(inbox: Inbox, lock: Lock, neighbors: list[Neighbor]) -> tuple[Lock, tuple[str, ...]]:
    """Accept a new `stored_as` for a consumer that shares its markers, and return a note for each.

    The lock file must not remember the old name. `purge` would then delete the other spec's markers.
    """
    recorded = replace(lock.inbox, history=parse_history(lock.history))
    shared = _stored_names(recorded) & {*neighbor.stored_names for neighbor in neighbors}
    new_names = {consumer.name: consumer.stored_name for consumer in inbox.consumers}
    consumers, notes = [], []
    for consumer in recorded.consumers:
        old = consumer.stored_name
        new = new_names.get(consumer.name, old)
        if new == old or old not in shared:
            consumers.append(consumer)
            continue
        # The default name on the broker follows the stored name, and a change of it must still be reported.
        broker_name = recorded.broker_name(consumer) if recorded.name_rule else consumer.broker_name
        consumers.append(replace(consumer, stored_name=new, broker_name=broker_name))
        notes.append(
            f"warning: {consumer.name} has no markers under its new name, so it would repeat messages\n"
            f"  fix: before you deploy, stop the consumers of both specs, and copy the markers of {old!r} to {new!r}: "
            "see `inboxgen explain R432`"
        )
    if not notes:
        return lock, ()
    return replace(lock, spec_lines=normal_form(replace(recorded, consumers=tuple(consumers)))), tuple(notes)


def _stored_names(inbox: Inbox) -> frozenset[str]:
    return frozenset(consumer.stored_name for consumer in inbox.consumers if consumer.effect is not Effect.NATURAL)


def _table(inbox: Inbox) -> tuple[object, ...]:
    # A column's rename gives the table a temporary name, and leaves a view with its own.
    return (inbox.table.own_name or inbox.table.name, inbox.table.schema, inbox.table.per_tenant)


def _tables(inbox: Inbox, lock: Lock | None) -> set[tuple[object, ...]]:
    """Return the names of the inbox's table. During a rename, the previous one leads to the same markers."""
    tables = {_table(inbox)}
    if lock and lock.unsettled:
        tables.add(_table(lock.inbox_before_change))
    if lock and lock.spec_lines and inbox.table.was == lock.inbox.table.name:
        tables.add(_table(lock.inbox))
    return tables
