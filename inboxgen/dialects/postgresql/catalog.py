"""System catalog queries for PostgreSQL."""

from inboxgen.dialects.catalog import Lookup, Queries
from inboxgen.dialects.database import Database
from inboxgen.dialects.layout import exists, indented
from inboxgen.dialects.literals import text
from inboxgen.model import DedupKey, Inbox, KeyType, Uniqueness
from inboxgen.model.indexes import TableIndex
from inboxgen.runtime.operations.probe.postgresql.catalog import PARTIAL_KEYS, with_spec

# These queries refer to the spec through the names that `with_spec` defines.
QUERIES = Queries(
    columns=(
        "    SELECT attname AS name, CONCAT_WS(' ', format_type(atttypid, atttypmod),\n"
        "        CASE WHEN NOT collisdeterministic THEN 'nondeterministic' END,\n"
        "        CASE WHEN attnotnull THEN 'not null' END) AS type\n"
        "    FROM pg_attribute LEFT JOIN pg_collation ON oid = attcollation\n"
        "    WHERE attrelid = to_regclass({path}) AND attnum > 0"
    ),
    not_plain=Lookup(
        "inbox",
        "FROM pg_class WHERE oid = inbox AND (relkind <> 'r' OR relpersistence <> 'p'\n"
        "    OR EXISTS (SELECT FROM pg_inherits WHERE inbox IN (inhrelid, inhparent)))",
    ),
    row_security=Lookup("inbox", "WHERE row_security_active(inbox)"),
    other_key=Lookup(
        "dedup_key",
        "FROM pg_index WHERE indexrelid = dedup_key AND indisvalid AND NOT (\n"
        "    indrelid = inbox AND indisunique AND indimmediate AND indpred IS NULL\n"
        "    AND indnatts = {width} AND indnkeyatts = {width} AND key_columns = ARRAY(\n"
        "        SELECT attname::text FROM pg_attribute WHERE attrelid = inbox\n"
        "        AND attnum = ANY (indkey) ORDER BY array_position(indkey, attnum))\n"
        "    AND NOT indcollation::oid[]\n"
        "        && ARRAY(SELECT oid FROM pg_collation WHERE NOT collisdeterministic){is_key})",
    ),
    unfilled=Lookup(
        "attname",
        "FROM pg_attribute WHERE attrelid = inbox AND attnum > 0 AND NOT attisdropped\n"
        "AND (attnotnull OR attname = {id}) AND NOT atthasdef AND attidentity = ''\n"
        "AND attname <> ALL (key_columns || time_columns)",
    ),
    partial_keys=Lookup("indexrelid::regclass", PARTIAL_KEYS),
    is_utc_time="type ~ '^timestamp.* with time zone( |$)'",
    insert_interceptors={
        "trigger": Lookup(
            "tgname",
            "FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid\n"
            "WHERE tgrelid = inbox AND tgtype & 7 = 7  -- for each row, before insert\n"
            "AND tgenabled IN ('O', 'A') AND prosrc ~* '\\mreturn\\s+null\\M'",
        ),
        "rule": Lookup(
            "rulename",
            "FROM pg_rewrite WHERE ev_type IN ('2', '3')  -- update, insert\n"
            "AND ev_class = inbox AND ev_enabled IN ('O', 'A')",
        ),
    },
)


class Catalog(Database):
    """Inspects the table on PostgreSQL."""

    queries = QUERIES
    catalog_time_type = "timestamp with time zone"
    row_security_fix = "Use a role with BYPASSRLS."

    def catalog_type(self, key: KeyType) -> str:
        # The collation is omitted because all deterministic collations test equality byte by byte.
        return super().catalog_type(key).partition(" collate")[0].replace("varchar", "character varying")

    def catalog_query(self, query: str) -> str:
        return with_spec(query)

    def is_key(self, inbox: Inbox, key: DedupKey) -> str:
        """Return the further condition, with its AND, that the index `dedup_key` is of the right kind.

        An index is accepted for a constraint, because it can be promoted. The reverse is not, because DROP INDEX cannot
        drop a constraint's index.
        """
        if key.uniqueness is Uniqueness.CONSTRAINT:
            return ""
        is_constraint = "conindid = dedup_key AND contype IN ('p', 'u')"
        return f"\n        AND NOT EXISTS (SELECT FROM pg_constraint\n            WHERE {is_constraint})"

    def _has_key(self, inbox: Inbox, key: DedupKey) -> str:
        """Return the condition that the key exists under its name and is enforced."""
        columns = (
            "SELECT attname::text FROM unnest(indkey) WITH ORDINALITY AS part (number, place)\n"
            "LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = number ORDER BY place"
        )
        return self._has_index(
            inbox,
            TableIndex(key.name, inbox.table.name, key.columns),
            "indisvalid AND indisunique AND indimmediate AND indpred IS NULL",
            f"ARRAY(\n{indented(columns)}\n) = ARRAY[{', '.join(map(text, key.columns))}]",
        )

    def _has_index(self, inbox: Inbox, index: TableIndex, *conditions: str) -> str:
        """Return the condition that this table has the index. Its name alone could resolve to another schema's."""
        name = text(self.in_schema(inbox.table, index.name))
        table = text(self.in_schema(inbox.table, index.table))
        query = f"SELECT FROM pg_index WHERE indrelid = {table}::regclass\nAND indexrelid = to_regclass({name})"
        return exists("\nAND ".join((query, *conditions)))


def encoded_string(value: str) -> str:
    """Return an expression for `value` in hexadecimal, which needs no escaping."""
    return f"convert_from(decode('{value.encode().hex()}', 'hex'), 'UTF8') COLLATE \"C\""
