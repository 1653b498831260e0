"""How a spec change affects dead letters, open claims and entity versions that are already stored."""

from collections.abc import Iterator
from dataclasses import replace

from inboxgen.changes.columns import added, kept, removed
from inboxgen.changes.history import epochs_of, version_sources
from inboxgen.changes.key_width import is_narrowed
from inboxgen.changes.rejections import rejection
from inboxgen.diagnostics import Diagnostic, RepositoryError
from inboxgen.model import Consumer, Effect, Inbox, Message
from inboxgen.model.history import VersionSource


def reject_misread_rows(old: Inbox, new: Inbox) -> None:
    """Raise RepositoryError if the new code would misinterpret stored rows. `new` must have its history."""
    errors = [*_incomparable_versions(new), *_recomputed_idempotency_keys(old, new), *_reused_key_fields(old, new)]
    if errors:
        raise RepositoryError(errors)


def _incomparable_versions(inbox: Inbox) -> Iterator[Diagnostic]:
    names = {consumer.stored_name: consumer.name for consumer in inbox.consumers}
    for source in sorted(version_sources(inbox)):
        used = {former.generation: former for former in inbox.history.versions if former.consumer == source.consumer}
        if former := used.get(source.generation):
            detail = f"{names[source.consumer]} from {_describe_source(former)} to {_describe_source(source)}"
            yield rejection("R620", inbox, detail, str(max(used) + 1))


def _describe_source(source: VersionSource) -> str:
    kind = "datetime" if source.is_datetime else "integer"
    return f"({', '.join(source.entities)}) by the {kind} {source.version}"


def _recomputed_idempotency_keys(old: Inbox, new: Inbox) -> Iterator[Diagnostic]:
    if old.claim_columns and new.keeps_legacy("tenant_idempotency_keys") and (added(old, new) or removed(old, new)):
        yield rejection("R621", new)


def _reused_key_fields(old: Inbox, new: Inbox) -> Iterator[Diagnostic]:
    if not old.dead_letter_table:
        return
    old_fields = {column.field for column in old.key}
    previous_names = {after.field: before.field for before, after in kept(old, new)}
    for column in new.key:
        owner = new.history.current_name(column.field, old_fields)
        if owner and owner != previous_names.get(column.field):
            yield rejection("R622", new, column.field, owner)


def waiting_message_notes(old: Inbox, new: Inbox) -> Iterator[str]:
    """Yield a note for each kind of unfinished message that should be resolved before the deployment."""
    current = {consumer.stored_name: consumer for consumer in new.consumers}
    for before in old.consumers:
        after = current.get(before.stored_name)
        if before.is_external and (after is None or after.effect is not Effect.EXTERNAL):
            yield (
                f"{before.name} may have unfinished claims, which never expire: list them with "
                f"`python -m {new.module} unfinished`, and resolve them with `release`"
            )
        if old.letters and after is None:
            yield f"replay the dead letters of {before.name} before you deploy: the new code has no handler for them"
        elif old.letters and after and (fields := _stricter_fields(before, after)):
            yield (
                f"replay the dead letters of {before.name} before you deploy: their bodies may not have a valid "
                f"{', '.join(fields)}. Replay those that the old definition rejected after you deploy"
            )
    if old.letters and (columns := removed(old, new)):
        names = ", ".join(column.field for column in columns)
        yield f"replay the dead letters before you migrate: messages that differ only in {names} become duplicates"
    if old.letters and is_narrowed(old, new):
        yield "replay the dead letters before you deploy: their keys may not fit the narrower column"


def kept_generation_warnings(old: Inbox, new: Inbox) -> Iterator[str]:
    """Yield a warning for each consumer that would compare a new epoch's offsets with the previous epoch's."""
    if not epochs_of(old) or epochs_of(new) <= epochs_of(old):
        return
    unchanged = {source.consumer for source in version_sources(old) & version_sources(new)}
    for consumer in new.consumers:
        if consumer.orders_by_offset and consumer.stored_name in unchanged:
            yield (
                f"warning: `epoch` has changed, but not the `generation` of {consumer.name}, whose versions are "
                "offsets. If its topic was recreated, new records would look outdated: replay or drop its dead "
                "letters, then raise `generation` in its `ignore_older`"
            )


def message_pairs(before: Consumer, after: Consumer) -> list[tuple[Message | None, Message]]:
    """Pair the old and the new message that the same body is decoded as. An untyped consumer has no old one."""
    old_routes = {route.type: route.message for route in before.routes}
    pairs: list[tuple[Message | None, Message]]
    if after.handles:
        pairs = [(message, after.handles) for message in before.body_messages or (None,)]
    elif old_routes:
        pairs = [(old_routes[route.type], route.message) for route in after.routes if route.type in old_routes]
    else:
        pairs = [(before.handles, message) for message in after.body_messages]
    if before.tombstone_message and after.tombstone_message:
        pairs.append((before.tombstone_message, after.tombstone_message))
    return pairs


def _stricter_fields(before: Consumer, after: Consumer) -> list[str]:
    """Return the message fields that can make a previously valid body undecodable."""
    pairs = message_pairs(before, after)
    return list(dict.fromkeys(name for old, new in pairs for name in _stricter_message_fields(old, new)))


def _stricter_message_fields(before: Message | None, after: Message) -> list[str]:
    old_fields = {field.name: field for field in before.fields} if before else {}
    stricter = []
    for field in after.fields:
        previous = old_fields.get(field.name)
        if previous and replaces_indexes(previous.source, field.source):
            previous = replace(previous, source=field.source)
        newly_required = not field.optional and (previous is None or previous.optional)
        if newly_required or (previous and replace(previous, optional=field.optional).signature != field.signature):
            stricter.append(field.name)
    return stricter


def replaces_indexes(old_path: str, new_path: str) -> bool:
    """Return whether a `whole_body` path only has `*` for some indexes, so that it reads the same value for an item."""
    old_steps = old_path.split(".")
    new_steps = new_path.split(".")
    if old_steps[0] != "whole_body" or len(old_steps) != len(new_steps):
        return False
    return all(old == new or (old.isdecimal() and new == "*") for old, new in zip(old_steps, new_steps, strict=True))
