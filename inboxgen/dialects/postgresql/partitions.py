"""Hash partitions on PostgreSQL, and the schema changes that must handle each partition separately."""

from dataclasses import replace

from inboxgen.dialects.alter import Names
from inboxgen.dialects.fragments import fragment
from inboxgen.dialects.literals import text
from inboxgen.dialects.postgresql.blocks import block
from inboxgen.dialects.postgresql.relocate import Relocate
from inboxgen.dialects.steps import OutsideTransaction
from inboxgen.model import DedupKey, Inbox, KeyColumn, Uniqueness
from inboxgen.model.indexes import TableIndex
from inboxgen.model.partitions import partition_names, partition_prefix
from inboxgen.names import shorten


class Partitions(Relocate):
    """Creates and alters a partitioned marker table. Other tables get the inherited statements."""

    def create_partitions(self, inbox: Inbox) -> list[str]:
        """Create the partitions, if the spec has any."""
        names = partition_names(inbox)
        return [
            f"CREATE TABLE {self.in_schema(inbox.table, name)} PARTITION OF {self.table_name(inbox)}\n"
            f"    FOR VALUES WITH (MODULUS {len(names)}, REMAINDER {number})"
            for number, name in enumerate(names)
        ]

    def name_partition_indexes(self, inbox: Inbox, index: str) -> list[str]:
        """Name the partitions of `index` after it. A unique violation reports those names to the classifier.

        Lock files hash this text and that of `create_partitions`, so it must not change.
        """
        if not inbox.table.partitioning:
            return []
        return [f"""\
DO $inbox$
DECLARE child record;
BEGIN
    FOR child IN
        SELECT indexrelid::regclass AS path, index.relname AS name,
            {text(partition_prefix(index))} || substring(partition.relname FROM '[0-9]+$') AS new_name
        FROM pg_inherits JOIN pg_index ON indexrelid = inhrelid
        JOIN pg_class AS index ON index.oid = indexrelid
        JOIN pg_class AS partition ON partition.oid = indrelid
        WHERE inhparent = to_regclass({text(self.in_schema(inbox.table, index))})
    LOOP
        CONTINUE WHEN child.name = child.new_name;
        EXECUTE 'ALTER INDEX ' || child.path || ' RENAME TO ' || quote_ident(child.new_name);
    END LOOP;
END
$inbox$"""]

    def rename_partition_indexes(self, inbox: Inbox, index: str) -> list[str]:
        """Return `name_partition_indexes` with a comment, which the hashed statements of a new inbox cannot have."""
        comment = "-- Consumers recognize a duplicate by the names of these indexes."
        statements = self.name_partition_indexes(inbox, index)
        return [fragment("NAME_PARTITION_INDEXES", f"{comment}\n{sql}") for sql in statements]

    def _add_key(self, inbox: Inbox, key: DedupKey, require_key: str) -> list[str]:
        if not inbox.table.partitioning or key.uniqueness is Uniqueness.INDEX:
            return super()._add_key(inbox, key, require_key)
        index = TableIndex(key.name, inbox.table.name, key.columns)
        constraint = f"CONSTRAINT {self.quoted(key.name)} UNIQUE ({self.columns(key.columns)})"
        statements = self._build_children(inbox, index, "UNIQUE INDEX")
        statements.append(f"ALTER TABLE ONLY {self.table_name(inbox)} ADD {constraint}")
        for child in _children(inbox, index):
            partition = inbox.with_table_name(child.table)
            statements.append(self._add_constraint_using_index(partition, child.name, child.name))
        return [*statements, *self._attach_children(inbox, index), require_key]

    def replace_key(self, inbox: Inbox, old: DedupKey, new: DedupKey) -> list[str]:
        if not inbox.table.partitioning or old.uniqueness is new.uniqueness:
            return super().replace_key(inbox, old, new)
        # A partitioned index cannot be promoted to a constraint, so both directions build a second key.
        interim = replace(new, name=shorten(f"{new.name}_new")) if new.name == old.name else new
        return [*self._swap_keys(inbox, old, interim), *self.rename_key(inbox, interim, new.name)]

    def rename_key(self, inbox: Inbox, key: DedupKey, name: str) -> list[str]:
        if key.name == name:
            return []
        return [*super().rename_key(inbox, key, name), *self.rename_partition_indexes(inbox, name)]

    def retype(self, inbox: Inbox, old: KeyColumn, new: KeyColumn) -> list[str]:
        statements = super().retype(inbox, old, new)
        if statements:
            # The server rebuilds the partitions' indexes under default names.
            statements += self.rename_partition_indexes(inbox, inbox.dedup.name)
        return statements

    def move(self, old: Inbox, new: Inbox, renamed: Names) -> list[str]:
        statements = super().move(old, new, renamed)
        if old.table.schema != new.table.schema:
            for name in partition_names(old):
                statements.append(self._set_schema(self.in_schema(old.table, name), new.table.schema))
        return statements

    def _build_concurrently(self, inbox: Inbox, index: TableIndex, kind: str) -> list[str]:
        """Build an index one partition at a time, because the parent does not support CONCURRENTLY."""
        if not inbox.table.partitioning or index.table != inbox.table.name:
            return super()._build_concurrently(inbox, index, kind)
        target = f"{self.quoted(index.name)} ON "
        definition = self.index_definition(inbox, index).removeprefix(target)
        return [
            *self._build_children(inbox, index, kind),
            f"CREATE {kind} IF NOT EXISTS {target}ONLY {definition}",
            *self._attach_children(inbox, index),
        ]

    def _build_children(self, inbox: Inbox, index: TableIndex, kind: str) -> list[str]:
        builds = [
            OutsideTransaction(f"CREATE {kind} CONCURRENTLY IF NOT EXISTS {self.index_definition(inbox, child)}")
            for child in _children(inbox, index)
        ]
        lock = (
            f"-- Writers lock the parent first. The same order avoids a deadlock.\nLOCK TABLE {self.table_name(inbox)}"
        )
        return [self._drop_invalid_children(inbox, index), *builds, lock]

    def _drop_invalid_children(self, inbox: Inbox, index: TableIndex) -> str:
        statement = block(
            "-- An interrupted build leaves an invalid index.",
            "FOR invalid IN",
            "    SELECT indexrelid FROM pg_index JOIN pg_class ON oid = indexrelid",
            f"    JOIN pg_partition_tree({text(self.table_name(inbox))}) ON relid = indrelid",
            "    WHERE NOT indisvalid",
            f"    AND rtrim(relname, '0123456789') = {text(partition_prefix(index.name))}",
            "LOOP",
            "    EXECUTE 'DROP INDEX ' || invalid;",
            "END LOOP;",
            variables=["invalid regclass;"],
        )
        return fragment("DROP_INVALID_INDEXES", statement)

    def _attach_children(self, inbox: Inbox, index: TableIndex) -> list[str]:
        """Attach the partitions' indexes. The parent index becomes valid with the last one."""
        parent = self.in_schema(inbox.table, index.name)
        children = (self.in_schema(inbox.table, child.name) for child in _children(inbox, index))
        return [f"ALTER INDEX {parent} ATTACH PARTITION {child}" for child in children]


def _children(inbox: Inbox, index: TableIndex) -> list[TableIndex]:
    prefix = partition_prefix(index.name)
    return [replace(index, name=f"{prefix}{number}", table=name) for number, name in enumerate(partition_names(inbox))]
