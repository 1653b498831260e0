"""Detects key columns that would be read from a different part of the message."""

from dataclasses import replace

from inboxgen.changes.columns import kept
from inboxgen.model import Inbox
from inboxgen.model.presets import CLOUDEVENTS, PRODUCER_PRESETS
from inboxgen.model.producer import leave_each, split_path


def changed_key_paths(old: Inbox, new: Inbox) -> list[str]:
    """Describe each key column whose source changes. Added and removed columns are schema changes instead."""
    if old.producer is None and new.producer is None:
        return []
    if old.transport is None:  # The application built the key, so no source can be restored. The run warns instead.
        return []
    changes = []
    for before, after in kept(old, new):
        old_source = _source(old, before.field)
        new_source = _source(new, after.field)
        if new_source not in (old_source, _source(_widened(old, new), before.field)):
            changes.append(f"{after.field} from {old_source} to {new_source}")
    return changes


def _widened(old: Inbox, new: Inbox) -> Inbox:
    """Return `old` with the indexes that the new `each` replaces with `*`, which leaves each item's key as it is."""
    if old.producer is None or new.producer is None:
        return old
    old_each = old.producer.each.split(".")
    new_each = new.producer.each.split(".")
    if len(old_each) != len(new_each):
        return old
    pairs = zip(old_each, new_each, strict=True)
    each = ["*" if step.isdecimal() and new_step == "*" else step for step, new_step in pairs]

    def widen(path: str) -> str:
        if split_path(path)[0] != "whole_body":
            return path
        depth, steps = leave_each(path, ".".join(old_each))
        return ".".join(("whole_body", *each[1 : depth + 1], *steps))

    key = tuple((field, widen(path)) for field, path in old.producer.key)
    return replace(old, producer=replace(old.producer, each=".".join(each), key=key))


def _source(inbox: Inbox, field: str) -> str:
    """Describe where a key field is read. Equivalent sources have the same description."""
    is_cloudevents = inbox.transport is not None and inbox.transport.cloudevents
    paths = dict(inbox.producer.key) if inbox.producer else {}
    if is_cloudevents and not paths:
        paths = {name: part.path for name, part in PRODUCER_PRESETS[CLOUDEVENTS].key.items()}
    if field not in paths:
        return "its default source"
    root, steps = split_path(paths[field])
    path = ".".join((root, *steps))
    if is_cloudevents and root in ("header", "body"):
        return f"`{path}` of the CloudEvent"
    if root == "body" and inbox.producer and inbox.producer.each:
        return f"`{path}` of each item in `{inbox.producer.each}`"
    return f"`{path}`"
