"""The statements and preconditions of a migration on one database."""

from __future__ import annotations

from dataclasses import dataclass


class OutsideTransaction(str):
    """A statement that must run outside a transaction block."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class Check:
    """A precondition: `query` must return no rows. `advice` explains any rows and how to fix them.

    `heading` introduces the rows after the advice. Scripts cannot list rows, so their errors omit it.
    `unless` names an Alembic `-x` argument that overrides the check when it is set to the table's name.
    `table` is the quoted name of the table whose rows the query reads, if it reads more than the catalog.

    If one of a revision's checks `verifies_columns`, an online run reports all failed checks instead of the first. A
    check that `reads_rows` is skipped if the columns are wrong, because its result would mislead.
    """

    query: str
    advice: str
    heading: str
    unless: str = ""
    verifies_columns: bool = False
    reads_rows: bool = False
    table: str = ""


@dataclass(frozen=True, slots=True)
class Steps:
    """An upgrade or downgrade on one database.

    Attributes:
        locks: A deployment note on what the statements block.
        manual_steps: A deployment note on manual steps.
        note: A query whose result a script records before it rebuilds a table.
        commit_if: The condition under which that script commits.
        exclusive_lock: A statement that blocks writers from before the checks until the end, if one is needed.
    """

    statements: tuple[str, ...] = ()
    checks: tuple[Check, ...] = ()
    locks: str = ""
    manual_steps: str = ""
    note: str = ""
    commit_if: str = ""
    exclusive_lock: str = ""
