"""The decision table that chooses an action for a file from the spec, the lock file and the disk.

The first matching row applies. The values of `Wanted` and `Recorded` include the lock file's keywords.
"""

from dataclasses import dataclass
from enum import StrEnum

from inboxgen.model import FileKind


class Action(StrEnum):
    """The action that a run takes for a path."""

    CREATE = "create"
    UPDATE = "update"
    KEEP = "keep"
    DELETE = "delete"
    FORGET = "forget"  # The file is already gone, so only its lock file entry is removed.
    REJECT = "reject"
    REPORT = "report"  # An unused user-owned file is reported once and left in place.


@dataclass(frozen=True, slots=True)
class Step:
    """The action for one path. `old` and `new` have LF line endings, and are None if there is no content.

    A file with `moved_from` is created by moving that one, so the step that deletes it must come later.
    """

    path: str
    action: Action
    kind: FileKind
    old: str | None = None
    new: str | None = None
    crlf: bool = False
    moved_from: str = ""

    @property
    def is_change(self) -> bool:
        """Whether the step writes or deletes its file."""
        return self.action in (Action.CREATE, Action.UPDATE, Action.DELETE)


class Wanted(StrEnum):
    """The kind of file that the spec now generates at a path."""

    GENERATED = "derived"
    IMMUTABLE = "frozen"
    USER_OWNED = "yours"
    NOTHING = "nothing"


class Recorded(StrEnum):
    """The kind of file that the lock file lists at a path. PENDING files belong to an interrupted run."""

    GENERATED = "derived"
    IMMUTABLE = "frozen"
    USER_OWNED = "yours"
    PENDING = "pending"
    NOTHING = "nothing"


class Disk(StrEnum):
    """The state of a path on disk, ignoring line endings."""

    MISSING = "missing"
    EQUAL = "equal"  # Matches the new output.
    UNMODIFIED = "unmodified"  # Matches the fingerprint in the lock file.
    OTHER = "other"
    BLOCKED = "blocked"  # For example a directory, a symbolic link, or a name that differs only in case.


@dataclass(frozen=True, slots=True)
class Row:
    """A rule. `override` replaces a rejection under `--force` (generated files) or `--accept` (immutable files)."""

    wanted: frozenset[Wanted]
    recorded: frozenset[Recorded]
    disk: frozenset[Disk]
    action: Action
    code: str = ""
    override: Action | None = None


_ANY_WANTED = frozenset(Wanted)
_ANY_RECORD = frozenset(Recorded)
_ANY_DISK = frozenset(Disk)
_GENERATED = frozenset({Wanted.GENERATED, Wanted.IMMUTABLE})
_REPLACEABLE = frozenset({Recorded.GENERATED, Recorded.PENDING})
_IMMUTABLE = frozenset({Recorded.IMMUTABLE})
_USER_OWNED = frozenset({Recorded.USER_OWNED})
_UNTRACKED = frozenset({Recorded.NOTHING})
_STUB = frozenset({Wanted.USER_OWNED})
_NOTHING = frozenset({Wanted.NOTHING})


def _disk(*states: Disk) -> frozenset[Disk]:
    return frozenset(states)


TABLE = (
    # Migration history is never rewritten, whatever the spec generates now.
    Row(_ANY_WANTED, _IMMUTABLE, _disk(Disk.EQUAL, Disk.UNMODIFIED), Action.KEEP),
    Row(_ANY_WANTED, _IMMUTABLE, _disk(Disk.MISSING), Action.REJECT, "R404"),
    Row(_ANY_WANTED, _IMMUTABLE, _disk(Disk.OTHER), Action.REJECT, "R405", Action.KEEP),
    Row(_ANY_WANTED, _IMMUTABLE, _disk(Disk.BLOCKED), Action.REJECT, "R403"),
    # Generated files and new revisions.
    Row(_GENERATED, _ANY_RECORD, _disk(Disk.EQUAL), Action.KEEP),
    Row(_GENERATED, _ANY_RECORD, _disk(Disk.MISSING), Action.CREATE),
    Row(_GENERATED, _ANY_RECORD, _disk(Disk.BLOCKED), Action.REJECT, "R403"),
    Row(_GENERATED, _REPLACEABLE, _disk(Disk.UNMODIFIED), Action.UPDATE),
    Row(_GENERATED, _REPLACEABLE, _disk(Disk.OTHER), Action.REJECT, "R406", Action.UPDATE),
    Row(_GENERATED, _USER_OWNED | _UNTRACKED, _disk(Disk.UNMODIFIED, Disk.OTHER), Action.REJECT, "R407"),
    # User-owned files, which are kept. The planner makes one exception, for an unedited handler's signature.
    Row(_STUB, _ANY_RECORD, _disk(Disk.MISSING), Action.CREATE),
    Row(_STUB, _ANY_RECORD, _disk(Disk.BLOCKED), Action.REJECT, "R403"),
    Row(_STUB, _ANY_RECORD, _disk(Disk.EQUAL, Disk.UNMODIFIED, Disk.OTHER), Action.KEEP),
    # Files that the spec no longer generates.
    Row(_NOTHING, _REPLACEABLE, _disk(Disk.UNMODIFIED), Action.DELETE),
    Row(_NOTHING, _REPLACEABLE, _disk(Disk.MISSING), Action.FORGET),
    Row(_NOTHING, _REPLACEABLE, _disk(Disk.OTHER), Action.REJECT, "R408", Action.DELETE),
    Row(_NOTHING, _REPLACEABLE, _disk(Disk.BLOCKED), Action.REJECT, "R403"),
    Row(_NOTHING, _USER_OWNED, _disk(Disk.MISSING), Action.FORGET),
    Row(_NOTHING, _USER_OWNED, _ANY_DISK, Action.REPORT),
)


def decide(wanted: Wanted, recorded: Recorded, disk: Disk) -> Row:
    """Return the first matching row. Raises LookupError for a path that is neither generated nor recorded."""
    for row in TABLE:
        if wanted in row.wanted and recorded in row.recorded and disk in row.disk:
            return row
    raise LookupError(f"no rule for {wanted}, {recorded}, {disk}")
