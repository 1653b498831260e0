"""Interprets an existing marker, and stores a handler's result in a new one."""

from collections.abc import Mapping
from typing import TypeVar

import sqlalchemy as sa

from ..support.parameters import has_key
from .definition import Codec, InboxDefinition
from .outcomes import Report

_R = TypeVar("_R")


def read_marker(
    inbox: InboxDefinition,
    marker: sa.RowMapping,
    fingerprint: str | None = None,
    codec: Codec[_R] | None = None,
) -> Report[_R]:
    """Return the outcome of a delivery whose marker already exists."""
    # The order matters: a different payload is reported before an unfinished effect.
    if inbox.fingerprint and differ(marker[inbox.fingerprint], fingerprint):
        return Report("mismatch")
    if inbox.leases and (unfinished := inbox.leases.read(marker)):
        return unfinished
    result = None
    if codec and inbox.result:
        result = codec.load(inbox, marker[inbox.result])
    return Report("duplicate", result, marker=marker)


def differ(one: str | None, other: str | None) -> bool:
    """Return True only if the fingerprints have the same version and are not equal."""
    if one is None or other is None:
        return False
    same_version = one.partition(":")[0] == other.partition(":")[0]
    return same_version and one != other


def expect_none(inbox: InboxDefinition, result: object) -> None:
    """Reject a value from a handler without a result type, such as a coroutine."""
    if result is None:
        return
    if inbox.result:
        raise TypeError(
            f"the handler must return NoneType, got {result!r}. "
            "Change the handler, or the consumer's `result` in the spec."
        )
    raise TypeError(f"the handler must return None, got {result!r}")


def store_result(
    inbox: InboxDefinition, values: Mapping[str, object], text: str
) -> sa.Update:
    """Return the UPDATE that stores a result in the marker whose key is in `values`."""
    key = {column.name: values[column.name] for column in inbox.unique_key}
    matches_key = has_key(inbox.table, key)
    return sa.update(inbox.table).where(*matches_key).values({inbox.result: text})
