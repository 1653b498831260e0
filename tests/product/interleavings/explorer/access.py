"""What a step shares with other actors. Two steps without a conflict have the same result in either order.

The classification ignores rows, and takes an unknown statement to conflict with everything.
"""

import re
from enum import IntEnum
from functools import cache
from typing import NamedTuple


class Mode(IntEnum):
    """Each member conflicts with everything that the previous one conflicts with."""

    PRIVATE = 0  # a savepoint or a setting
    SNAPSHOT_READ = 1  # sees only committed rows
    LOCKING_READ = 2  # takes shared locks, or sees uncommitted rows
    WRITE = 3  # takes or releases exclusive locks
    PUBLISH = 4  # commits writes
    ANYTHING = 5  # DDL, a script, or the end of another actor's wait


_WEAKEST_CONFLICT = {
    Mode.PRIVATE: Mode.ANYTHING,
    Mode.SNAPSHOT_READ: Mode.PUBLISH,
    Mode.LOCKING_READ: Mode.WRITE,
    Mode.WRITE: Mode.LOCKING_READ,
    Mode.PUBLISH: Mode.SNAPSHOT_READ,
    Mode.ANYTHING: Mode.PRIVATE,
}
EVERY_TABLE = "*"


class Access(NamedTuple):
    mode: Mode
    table: str = EVERY_TABLE  # or the name of an external system

    def conflicts_with(self, other):
        is_shared = self.table == other.table or EVERY_TABLE in (self.table, other.table)
        return is_shared and other.mode >= _WEAKEST_CONFLICT[self.mode]


# A footprint is a frozenset of accesses.
PRIVATE = frozenset({Access(Mode.PRIVATE)})
ANYTHING = frozenset({Access(Mode.ANYTHING)})

_SQLITE_LEVELS = {"delete", "wal"}
_LEVELS_WITH_SNAPSHOT_READS = {"READ COMMITTED", "REPEATABLE READ", "wal"}
_LEVELS_WITH_LASTING_SNAPSHOTS = {"REPEATABLE READ", "SERIALIZABLE"}
_PRIVATE = re.compile(r"(SAVEPOINT|RELEASE|SET)\b(?!.*\bSELECT\b)")
_WRITE = re.compile(r"(INSERT|UPDATE|DELETE|WITH|BEGIN|ROLLBACK TO)\b|SELECT\b.*\b(FOR (UPDATE|SHARE)|SHARE MODE)\b")
_READ = re.compile(r"(SELECT|SHOW|DESCRIBE)\b")
_CLOCK = re.compile(r"SELECT .* AS now$")
_TABLE = re.compile(r"""(?:^UPDATE|\bINTO|\bFROM|\bJOIN|\bUSING) ["`]?(\w+)""")


@cache
def have_conflict(footprint, other):
    return any(first.conflicts_with(second) for first in footprint for second in other)


def strongest_mode(footprint):
    return max(access.mode for access in footprint)


@cache
def classify_statement(statement, level):
    """Return the footprint of a statement at an isolation level, or in one of SQLite's journal modes."""
    if _PRIVATE.match(statement):
        return PRIVATE
    if _CLOCK.match(statement):  # a command compares this reading with the times of other actors' writes
        return frozenset({Access(Mode.LOCKING_READ)})
    if _WRITE.match(statement):
        mode = Mode.WRITE
    elif _READ.match(statement):
        mode = Mode.SNAPSHOT_READ if level in _LEVELS_WITH_SNAPSHOT_READS else Mode.LOCKING_READ
    else:
        return ANYTHING
    tables = [] if level in _SQLITE_LEVELS else _TABLE.findall(statement)  # SQLite locks the whole database
    accesses = {Access(mode, table) for table in tables or [EVERY_TABLE]}
    if level in _LEVELS_WITH_LASTING_SNAPSHOTS:  # this statement may take the snapshot that later ones read
        accesses.add(Access(Mode.SNAPSHOT_READ))
    return frozenset(accesses)


def classify_end(statements, is_commit):
    """Return the footprint of a transaction's end, given that of its statements."""
    locks = {access for access in statements if access.mode >= Mode.LOCKING_READ}
    published = {Access(Mode.PUBLISH, lock.table) for lock in locks if is_commit and lock.mode is Mode.WRITE}
    return PRIVATE | locks | published
