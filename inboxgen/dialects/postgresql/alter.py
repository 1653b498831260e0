"""Schema changes on PostgreSQL, with lock timeouts, concurrent index builds, and a check before a key is dropped."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from inboxgen.dialects.alter import AltersInPlace
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql.catalog import Catalog
from inboxgen.dialects.steps import OutsideTransaction
from inboxgen.model import DedupKey, Inbox, KeyColumn, OptionalColumn, Uniqueness
from inboxgen.model.indexes import TableIndex
from inboxgen.names import shorten

# A statement that is waiting for a lock blocks all later statements on the table.
_SET_LOCK_TIMEOUT = "SET LOCAL lock_timeout = '2s'"


class Alter(Catalog, AltersInPlace):
    """Alters the table on PostgreSQL."""

    uses_partial_indexes = True
    locks = (
        "Each statement that needs an exclusive lock waits at most 2 seconds for it and blocks writers meanwhile. "
        "If it times out, run the revision again."
    )

    def retype_locks(self, pairs: Iterable[tuple[KeyColumn, KeyColumn]], *, fits: bool) -> str:
        return self.locks if fits else f"Writers are blocked while the server scans the whole table. {self.locks}"

    def with_lock_timeout(self, statements: Iterable[str]) -> tuple[str, ...]:
        """Set the lock timeout at the start of each transaction in `statements`."""
        result: list[str] = []
        in_transaction = False
        for statement in statements:
            outside = isinstance(statement, OutsideTransaction)
            if not outside and not in_transaction:
                result.append(_SET_LOCK_TIMEOUT)
            in_transaction = not outside
            # Adding the new key ends with the same check that dropping the old key starts with.
            if result[-1:] != [statement]:
                result.append(statement)
        return tuple(result)

    def add_key(self, inbox: Inbox, key: DedupKey) -> list[str]:
        """Build a unique key concurrently, and abort if its index is invalid."""
        index = TableIndex(key.name, inbox.table.name, key.columns)
        statements = [*self._build_concurrently(inbox, index, "UNIQUE INDEX"), self._require_key(inbox, key)]
        if key.uniqueness is Uniqueness.CONSTRAINT:
            statements.append(self._add_constraint_using_index(inbox, key.name, key.name))
        return statements

    def ensure_key(self, inbox: Inbox, key: DedupKey) -> list[str]:
        if key.uniqueness is Uniqueness.INDEX:
            return self.add_key(inbox, key)
        *build, add_constraint = self.add_key(inbox, key)
        table = text(self.table_name(inbox))
        find_constraint = (
            f"SELECT FROM pg_constraint WHERE conrelid = to_regclass({table}) AND conname = {text(key.name)}"
        )
        return [
            *build,
            "DO $inbox$\nBEGIN\n"
            f"    IF NOT EXISTS ({find_constraint}) THEN\n"
            f"        {add_constraint};\n"
            "    END IF;\nEND\n$inbox$",
        ]

    def drop_key(self, inbox: Inbox, key: DedupKey, other: DedupKey) -> list[str]:
        if key.uniqueness is Uniqueness.INDEX:
            (drop,) = self.drop_index(inbox, TableIndex(key.name, inbox.table.name, key.columns))
        else:
            drop = f"ALTER TABLE {self.table_name(inbox)} DROP CONSTRAINT IF EXISTS {self.quoted(key.name)}"
        return [self._require_key(inbox, other), drop]

    def replace_key(self, inbox: Inbox, old: DedupKey, new: DedupKey) -> list[str]:
        if new.uniqueness is old.uniqueness:
            return self.rename_key(inbox, old, new.name)
        if new.uniqueness is Uniqueness.CONSTRAINT:
            return [self._add_constraint_using_index(inbox, new.name, old.name)]
        if new.name != old.name:
            return [*self.add_key(inbox, new), *self.drop_key(inbox, old, new)]
        interim = DedupKey(shorten(f"{new.name}_new"), new.uniqueness, new.columns)
        return [
            *self.add_key(inbox, interim),
            *self.drop_key(inbox, old, interim),
            self._promote_interim_key(inbox, interim, new),
        ]

    def rename_key(self, inbox: Inbox, key: DedupKey, name: str) -> list[str]:
        """Rename a unique index or constraint."""
        if key.name == name:
            return []
        # This also renames the index's constraint. Citus does not support RENAME CONSTRAINT.
        return [f"ALTER INDEX {self.in_schema(inbox.table, key.name)} RENAME TO {self.quoted(name)}"]

    def add_column(self, inbox: Inbox, column: KeyColumn) -> list[str]:
        default = self.literal(column.type, column.backfill)
        definition = f"{self.column_type(column.type)} DEFAULT {default} NOT NULL"
        name = self.quoted(column.column)
        return [f"ALTER TABLE {self.table_name(inbox)} ADD COLUMN IF NOT EXISTS {name} {definition}"]

    def drop_columns(self, inbox: Inbox, dropped: Iterable[KeyColumn], key: DedupKey, other: DedupKey) -> list[str]:
        drops = [f"DROP COLUMN IF EXISTS {self.quoted(column.column)}" for column in dropped]
        return [*self.drop_key(inbox, key, other), f"ALTER TABLE {self.table_name(inbox)} {', '.join(drops)}"]

    def add_optional(self, inbox: Inbox, columns: Sequence[OptionalColumn]) -> list[str]:
        adds = ",\n    ".join(f"ADD COLUMN IF NOT EXISTS {self.optional(column)}" for column in columns)
        return [f"ALTER TABLE {self.table_name(inbox)}\n    {adds}"]

    def drop_optional(self, inbox: Inbox, columns: Sequence[OptionalColumn]) -> list[str]:
        drops = ",\n    ".join(f"DROP COLUMN IF EXISTS {self.quoted(column.column)}" for column in columns)
        return [f"ALTER TABLE {self.table_name(inbox)}\n    {drops}"]

    def add_index(self, inbox: Inbox, index: TableIndex) -> list[str]:
        name = self.in_schema(inbox.table, index.name)
        table = self.in_schema(inbox.table, index.table)
        reason = f"the index {name} is missing or invalid: run this again, or rename the object that has its name"
        return [
            *self._build_concurrently(inbox, index, "INDEX"),
            "DO $inbox$\nBEGIN\n"
            f"    IF NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass({text(name)})\n"
            f"        AND indrelid = to_regclass({text(table)}) AND indisvalid) THEN\n"
            f"        RAISE EXCEPTION USING MESSAGE = {text(reason)};\n"
            "    END IF;\nEND\n$inbox$",
        ]

    def _build_concurrently(self, inbox: Inbox, index: TableIndex, kind: str) -> list[str]:
        """Build an index, replacing an invalid one that an interrupted build left behind."""
        name = self.in_schema(inbox.table, index.name)
        table = self.in_schema(inbox.table, index.table)
        return [
            # DROP INDEX needs an exclusive lock, so it waits for any session that is still building the index.
            # On Citus it needs IF EXISTS, because the interrupted build may not have reached every shard.
            OutsideTransaction("SET lock_timeout = '2s'"),
            OutsideTransaction(
                "DO $inbox$\nBEGIN\n"
                f"    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass({text(name)})\n"
                f"        AND indrelid = to_regclass({text(table)}) AND NOT indisvalid) THEN\n"
                f"        DROP INDEX IF EXISTS {name};\n"
                "    END IF;\nEND\n$inbox$"
            ),
            # A timeout would also cancel the wait for older transactions and leave an invalid index.
            OutsideTransaction("SET lock_timeout = 0"),
            OutsideTransaction(f"CREATE {kind} CONCURRENTLY IF NOT EXISTS {self.index_definition(inbox, index)}"),
            OutsideTransaction("RESET lock_timeout"),
        ]

    def drop_index(self, inbox: Inbox, index: TableIndex) -> list[str]:
        """Drop the index if this table has it. After an earlier run, its name can resolve to another schema's."""
        name = self.in_schema(inbox.table, index.name)
        table = self.in_schema(inbox.table, index.table)
        return [
            "DO $inbox$\nBEGIN\n"
            f"    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass({text(name)})\n"
            f"        AND indrelid = to_regclass({text(table)})) THEN\n"
            f"        DROP INDEX IF EXISTS {name};\n"
            "    END IF;\nEND\n$inbox$"
        ]

    def ensure_comment(self, inbox: Inbox, comment: str) -> list[str]:
        (describe,) = self.describe(inbox, comment)
        missing = f"obj_description(to_regclass({text(self.table_name(inbox))}), 'pg_class') IS NULL"
        return [f"DO $inbox$\nBEGIN\n    IF {missing} THEN\n        {describe};\n    END IF;\nEND\n$inbox$"]

    def set_default(self, inbox: Inbox, column: KeyColumn) -> list[str]:
        value = self.literal(column.type, column.backfill)
        return [f"ALTER TABLE {self.table_name(inbox)} ALTER COLUMN {self.quoted(column.column)} SET DEFAULT {value}"]

    def drop_default(self, inbox: Inbox, column: KeyColumn) -> list[str]:
        return [f"ALTER TABLE {self.table_name(inbox)} ALTER COLUMN {self.quoted(column.column)} DROP DEFAULT"]

    def retype(self, inbox: Inbox, old: KeyColumn, new: KeyColumn) -> list[str]:
        """Change a column's type. The collation is restated, because omitting it would rewrite the table."""
        before, after = (self.column_type(column.type) for column in (old, new))
        if before == after:
            return []
        return [f"ALTER TABLE {self.table_name(inbox)} ALTER COLUMN {self.quoted(new.column)} TYPE {after}"]

    def _add_constraint_using_index(self, inbox: Inbox, constraint: str, index: str) -> str:
        table = self.table_name(inbox)
        name = self.quoted(constraint)
        return f"ALTER TABLE {table} ADD CONSTRAINT {name} UNIQUE USING INDEX {self.quoted(index)}"

    def _promote_interim_key(self, inbox: Inbox, interim: DedupKey, key: DedupKey) -> str:
        """Rename the interim key to its final name, or drop it if an earlier run already produced the final key."""
        (rename,) = self.rename_key(inbox, interim, key.name)
        return (
            f"DO $inbox$\nBEGIN\n    IF {self._has_key(inbox, key)} THEN\n"
            f"        DROP INDEX {self.in_schema(inbox.table, interim.name)};\n"
            f"    ELSE\n        {rename};\n    END IF;\nEND\n$inbox$"
        )

    def _require_key(self, inbox: Inbox, key: DedupKey) -> str:
        name = self.in_schema(inbox.table, key.name)
        reason = f"the unique key {name} is missing or invalid: run this again, or rename the object that has its name"
        return (
            f"DO $inbox$\nBEGIN\n    IF NOT {self._has_key(inbox, key)} THEN\n"
            f"        RAISE EXCEPTION USING MESSAGE = {text(reason)};\n"
            "    END IF;\nEND\n$inbox$"
        )
