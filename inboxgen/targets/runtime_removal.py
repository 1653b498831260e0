"""Reject a change to `runtime: none` while the stored data still needs the runtime."""

from dataclasses import replace

from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox
from inboxgen.repository.lock.file import Lock
from inboxgen.targets.package.decoding import DecodingContext


def reject_runtime_removal(inbox: Inbox, lock: Lock | None) -> None:
    """Raise RepositoryError if a standalone package cannot take over. `inbox` must have its legacy behaviors."""
    if not (inbox.standalone and lock and lock.spec_lines):
        return
    recorded = replace(lock.inbox, legacy_behaviors=inbox.legacy_behaviors)
    if DecodingContext(recorded).keeps_encoded_ids:
        raise RepositoryError([rejection("R627", inbox)])
    objects = _objects_of_options(recorded)
    # `--settled` in this run is too late: only its revision checks that no claim is unfinished.
    if lock.unsettled:
        objects += _objects_of_options(lock.inbox_before_change)
    if objects:
        raise RepositoryError([rejection("R626", inbox, ", ".join(dict.fromkeys(objects)))])


def _objects_of_options(inbox: Inbox) -> list[str]:
    """Describe the parts of the schema that only the runtime can work with."""
    objects = [f"column {column.column}" for column in inbox.table.optional]
    objects += [f"table {table.name}" for table in inbox.side_tables]
    if inbox.table.hash_column:
        objects.append("shards" if inbox.table.distribution else "partitions")
    return objects
