"""Detection of the schema changes between two specs.

To support a new kind of schema change, add a ChangeKind to KINDS in the module that it belongs to.
"""

from dataclasses import dataclass, replace

from inboxgen.changes import extra_columns, immutable, key_width, keys, options, relocation, scaling
from inboxgen.changes.columns import added
from inboxgen.changes.kind import ChangeKind
from inboxgen.changes.migration import Migration
from inboxgen.changes.rejections import rejection
from inboxgen.changes.staging import moved, returned
from inboxgen.diagnostics import RepositoryError
from inboxgen.model import Inbox

KINDS: tuple[ChangeKind, ...] = (
    *immutable.KINDS,
    *extra_columns.KINDS,
    *relocation.KINDS,
    *key_width.KINDS,
    *keys.KINDS,
    *options.KINDS,
    *scaling.KINDS,
)


@dataclass(frozen=True, slots=True)
class Change:
    """A schema change of one kind, from `old` to `new`."""

    kind: ChangeKind
    old: Inbox
    new: Inbox

    @property
    def expand(self) -> Migration | None:
        """The migration to a schema that old and new code can share, or None if no SQL is needed."""
        return _unless_empty(self.kind.expand(self.old, self.new))

    @property
    def contract(self) -> Migration | None:
        """The migration that removes what only the old code needs, or None if there is nothing to remove."""
        return _unless_empty(self.kind.contract(self.old, self.new))

    @property
    def following(self) -> Change | None:
        """The change that settling this one starts: renaming a table back from its temporary name."""
        return detect(self.new, returned(self.new)) if self.new.table.own_name else None

    @property
    def between(self) -> Inbox:
        """The new inbox, plus the parts of the old schema that remain until the change is settled."""
        return replace(self.new, leftover=self.kind.leftover(self.old, self.new))


def _unless_empty(migration: Migration | None) -> Migration | None:
    """Discard a migration without statements, such as a length change that no dialect's column type reflects."""
    has_statements = migration and any(steps.statements for steps in (*migration.up.values(), *migration.down.values()))
    return migration if has_statements else None


def detect(old: Inbox, new: Inbox) -> Change | None:
    """Return the only schema change between two specs, if any. It may be one that `split` rejects."""
    kinds = [kind for kind in KINDS if kind.applies(old, new)]
    return Change(kinds[0], old, new) if kinds else None


def split(old: Inbox, new: Inbox) -> tuple[Change, ...]:
    """Return the consecutive changes that lead from `old` to `new`. Raises RepositoryError if there is no such way."""
    kinds = _applicable(old, new)
    if errors := [*kind.find_rejections(old, new) for kind in kinds]:
        raise RepositoryError(errors)
    switches = old.uniqueness is not new.uniqueness
    # A change of the key's columns builds the new key with the new `uniqueness`, but a rename keeps the old key.
    if len(kinds) <= 1 and not (switches and moved(old, new)):
        return tuple(Change(kind, old, new) for kind in kinds)
    before_last = kinds[-1].without(old, new)
    if before_last is None or not all(kind.without(old, new) for kind in kinds):
        steps = [kind.what for kind in kinds]
        if switches and keys.SWAP not in kinds:
            steps.insert(0, "changing `uniqueness`")
        raise RepositoryError([rejection("R601", new, "; ".join(steps))])
    return (*split(old, before_last), *split(before_last, new))


def _applicable(old: Inbox, new: Inbox) -> list[ChangeKind]:
    """Return the kinds of change between two specs, in an order in which they can be made."""
    kinds = (kind for kind in KINDS if kind.applies(old, new))
    return sorted(kinds, key=lambda kind: (kind.position(old, new), kind.without(old, new) is None))


def reject_changed_backfills(unsettled: Change, spec: Inbox) -> None:
    """Raise RepositoryError if the spec alters a backfill value that the unsettled change has used."""
    backfills = {column.column: column.backfill for column in spec.key}
    errors = [
        rejection("R617", spec, f"{column.field} from {column.backfill} to {backfills[column.column]}", column.backfill)
        for column in added(unsettled.old, unsettled.new)
        if backfills[column.column] not in ("", column.backfill)
    ]
    if errors:
        raise RepositoryError(errors)
