"""The interface that each kind of schema change implements."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum, auto

from inboxgen.changes.migration import Migration
from inboxgen.diagnostics import Diagnostic
from inboxgen.model import Inbox, Leftover


class Position(IntEnum):
    """Where a change belongs among the other changes of the same edit."""

    FIRST = auto()
    EARLY = auto()
    ANYWHERE = auto()
    LAST = auto()


def _anywhere(old: Inbox, new: Inbox) -> Position:
    return Position.ANYWHERE


def _not_combinable(old: Inbox, new: Inbox) -> Inbox | None:
    return None


def _no_migration(old: Inbox, new: Inbox) -> None:
    return None


def _no_leftover(old: Inbox, new: Inbox) -> Leftover | None:
    return None


def _no_rejections(old: Inbox, new: Inbox) -> tuple[Diagnostic, ...]:
    return ()


@dataclass(frozen=True, slots=True)
class ChangeKind:
    """One kind of schema change. Every function receives the old and the new inbox.

    `what` names the change in diagnostics. `expand` returns the first migration, and `contract` the one for
    `--settled`, or None if none is needed. `leftover` returns the parts of the old schema that remain between the two.
    `find_rejections` returns the reasons to reject the change.

    A change that takes one "migrate first" revision can share an edit with others like it. `without` then returns
    the new inbox without this change; for any other change it returns None. `position` orders the changes of an edit.
    """

    what: str
    applies: Callable[[Inbox, Inbox], bool]
    expand: Callable[[Inbox, Inbox], Migration | None] = _no_migration
    contract: Callable[[Inbox, Inbox], Migration | None] = _no_migration
    leftover: Callable[[Inbox, Inbox], Leftover | None] = _no_leftover
    find_rejections: Callable[[Inbox, Inbox], tuple[Diagnostic, ...]] = _no_rejections
    without: Callable[[Inbox, Inbox], Inbox | None] = _not_combinable
    position: Callable[[Inbox, Inbox], Position] = _anywhere
