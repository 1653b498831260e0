"""Columns and tables for consumer options. They are added before code uses them, and dropped once no code does."""

from __future__ import annotations

from dataclasses import replace

from inboxgen.changes import order, rebuild
from inboxgen.changes.dead_letters import count_dead_letters, no_letters_before_table_drop
from inboxgen.changes.kind import ChangeKind
from inboxgen.changes.migration import Migration
from inboxgen.dialects import DATABASES
from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.database import Database
from inboxgen.dialects.literals import text
from inboxgen.dialects.steps import Check, Steps
from inboxgen.model import CLAIM_FIELDS, Dialect, Inbox, Leftover, LetterTable, OptionalColumn, SideTable, VersionTable
from inboxgen.model.indexes import indexes_only_in
from inboxgen.schema import create_side_table

_SLUGS = {"state": "claims"}


def _only_in(one: Inbox, other: Inbox) -> tuple[OptionalColumn, ...]:
    """Return the optional columns that `one` has and `other` lacks."""
    known = {column.field for column in other.optional_columns}
    return tuple(column for column in one.optional_columns if column.field not in known)


def _options_only_in(one: Inbox, other: Inbox) -> tuple[OptionalColumn, ...]:
    """Return the same without the columns from schema upgrades, which follow from the others."""
    return tuple(column for column in _only_in(one, other) if column not in one.added_columns(one.table))


def _tables_only_in(one: Inbox, other: Inbox) -> tuple[SideTable, ...]:
    known = {type(table) for table in other.side_tables}
    return tuple(table for table in one.side_tables if type(table) not in known)


def _differ(old: Inbox, new: Inbox) -> bool:
    return any((_only_in(old, new), _only_in(new, old), _tables_only_in(old, new), _tables_only_in(new, old)))


def _steps(old: Inbox, new: Inbox, dialect: Dialect) -> Steps:
    """Return the steps that add what only `new` has, and drop what only `old` has."""
    database = DATABASES[dialect]
    create_tables = {table.name: create_side_table(new, table, dialect) for table in _tables_only_in(new, old)}
    removed_tables = _tables_only_in(old, new)
    dead_letter_tables = [table for table in removed_tables if isinstance(table, LetterTable)]
    dead_letter_queries = {table.name: count_dead_letters(new, table, database) for table in dead_letter_tables}
    dropped = [
        sql
        for table in removed_tables
        for sql in database.drop_side_table(new, table.name, dead_letter_queries.get(table.name, ""))
    ]
    claim_checks = _no_incomplete_claims(old, new, database)
    table_checks: tuple[Check, ...] = ()
    # Where DDL commits implicitly, a rerun may find the table already dropped, so `drop_side_table` does the check.
    if not database.syntax.ddl_commits:
        table_checks = tuple(no_letters_before_table_drop(new, table, database) for table in dead_letter_tables)
    new_indexes = indexes_only_in(new, old)
    if not isinstance(database, AltersInPlace):
        steps = rebuild.change(database, old, new, claim_checks)
        # Rebuilding the marker table takes care of its own indexes.
        indexed = [
            ddl for index in new_indexes if index.table in create_tables for ddl in database.add_index(new, index)
        ]
        rebuild_sql = (*steps.statements, *create_tables.values(), *indexed, *dropped)
        return (
            replace(steps, statements=rebuild_sql, checks=steps.checks + table_checks, locks=database.locks)
            if rebuild_sql
            else steps
        )
    added_columns = _only_in(new, old)
    removed_columns = _only_in(old, new)
    old_indexes = [index for index in indexes_only_in(old, new) if index.table == old.table.name]
    statements = [
        *dropped,  # first, because these can abort the migration
        *(database.add_optional(new, added_columns) if added_columns else ()),
        *(statement for index in old_indexes for statement in database.drop_index(new, index)),
        *(database.drop_optional(new, removed_columns) if removed_columns else ()),
        *(statement for name, ddl in create_tables.items() for statement in database.create_once(new, name, ddl)),
        *(sql for table in _tables_only_in(new, old) for sql in database.apply_side_table_layout(new, table)),
        *(statement for index in new_indexes for statement in database.add_index(new, index)),
    ]
    if not statements:
        return Steps()
    grants = database.consumer_grants(new) if added_columns or create_tables else ()  # removals need no new privileges
    new_grants = "; ".join(f"{grant} TO ..." for grant in grants if grant not in database.consumer_grants(old))
    manual_steps = (
        f"Before deploying the code, grant its database user the new privileges: {new_grants}" if new_grants else ""
    )
    return Steps(
        database.with_lock_timeout(statements), claim_checks + table_checks, database.column_locks, manual_steps
    )


def _no_incomplete_claims(old: Inbox, new: Inbox, database: Database) -> tuple[Check, ...]:
    """Return the check for incomplete claims, if the state column is being dropped."""
    state = next((column for column in _only_in(old, new) if column.field == "state"), None)
    if state is None:
        return ()
    name = database.quoted(state.column)
    return (
        Check(
            f"SELECT {name}, COUNT(*)\nFROM {database.with_column(old, state)}\nWHERE {name} <> {text(state.default)}\n"
            f"GROUP BY {name}",
            f"{old.table.name} has incomplete claims. Without the column {state.column}, they would count as "
            "processed messages. Complete, release or delete them first",
            heading="States and row counts",
            table=database.table_name(old),
        ),
    )


def _migration(old: Inbox, new: Inbox, notes: str) -> Migration:
    changed = [*_options_only_in(new, old), *_options_only_in(old, new)]
    names = [_SLUGS.get(column.field, column.field) for column in changed if column.field not in CLAIM_FIELDS[1:]]
    tables = (*_tables_only_in(new, old), *_tables_only_in(old, new))
    names += ["dead_letters" if isinstance(table, LetterTable) else "versions" for table in tables]
    verb = "add" if _only_in(new, old) or _tables_only_in(new, old) else "drop"
    return Migration(
        f"{verb}_{'_'.join(names)}",
        notes,
        {dialect: _steps(old, new, dialect) for dialect in new.dialects},
        {dialect: _steps(new, old, dialect) for dialect in new.dialects},
    )


def _expanded(old: Inbox, new: Inbox) -> Inbox:
    return replace(new, leftover=_leftover(old, new))


def _leftover(old: Inbox, new: Inbox) -> Leftover | None:
    columns = _options_only_in(old, new)
    tables = _tables_only_in(old, new)
    versions = next((table for table in tables if isinstance(table, VersionTable)), None)
    letters = next((table for table in tables if isinstance(table, LetterTable)), None)
    return Leftover(old.dedup, optional=columns, versions=versions, letters=letters) if columns or tables else None


def _expand(old: Inbox, new: Inbox) -> Migration | None:
    if not (_only_in(new, old) or _tables_only_in(new, old)):
        return None
    staged = " and ".join(consumer.name for consumer in new.consumers if consumer.staged)
    notes = order.STAGE_CLAIMS.format(names=staged) if staged else order.ADD_OPTIONAL
    return _migration(old, _expanded(old, new), notes)


def _contract(old: Inbox, new: Inbox) -> Migration | None:
    return _migration(_expanded(old, new), new, order.DROP_OPTIONAL) if _leftover(old, new) else None


def _without_additions(old: Inbox, new: Inbox) -> Inbox | None:
    if _leftover(old, new):
        return None
    table = replace(new.table, optional=old.table.optional)
    return replace(new, table=table, versions=old.versions, letters=old.letters)


KINDS = (
    ChangeKind(
        "changing the columns or tables for consumer options",
        _differ,
        _expand,
        _contract,
        _leftover,
        without=_without_additions,
    ),
)
