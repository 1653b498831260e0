"""The checks of the tables and settings on PostgreSQL."""

from collections.abc import Iterable

from ..builder import CheckBuilder
from ..checks import Check
from ..templates import COLLIDING, Catalog, Scope, Template, with_table
from .catalog import DROP_KEY, OWN_TABLES, PARTIAL_KEYS, with_spec
from .scaling import scaling_checks
from .server import SERVER_CHECKS


def _is_own(oid: str) -> str:
    """Return the condition that `oid` is a table or partition of the inbox."""
    return f"ARRAY[{oid}::regclass, pg_partition_root({oid})]\n        && {OWN_TABLES}"


def _count_columns(names: str) -> str:
    """Return how many of `names` a pg_index row has, apart from INCLUDE columns."""
    return (
        "(SELECT COUNT(*) FROM pg_attribute WHERE attrelid = indrelid\n"
        "        AND attnum = ANY ((indkey::int2[])[:indnkeyatts - 1]) "
        f"AND attname IN ({names}))"
    )


# ON CONFLICT finds its key by the set of columns, whatever their order and the key's
# name.
_WORKING_KEYS = f"""\
FROM pg_index WHERE indrelid = to_regclass({{path}}) AND indisunique AND indisvalid
    AND indimmediate AND indpred IS NULL AND indnkeyatts = {{width}}
    AND indnkeyatts = {_count_columns("{parts}")}"""
# If an index has the key's name, it must be the one that works: the check for other
# keys skips it. The last value drops that index, to free the name.
_KEY = f"""\
SELECT {{table}}, {{columns}}, COALESCE('has ' || pg_get_indexdef(named.indexrelid)
    || CASE WHEN NOT indisvalid THEN ' (INVALID)'
        WHEN NOT indimmediate THEN ' (DEFERRABLE)' ELSE '' END, 'has none'),
    COALESCE({DROP_KEY} || '; ', '')
FROM to_regclass({{key_path}}) AS key
LEFT JOIN pg_index AS named ON indexrelid = key AND indrelid = to_regclass({{path}})
WHERE NOT EXISTS (SELECT {_WORKING_KEYS}
    AND indexrelid = COALESCE(named.indexrelid, indexrelid))"""
_KEY_NAME = f"""\
SELECT {{table}}, MIN(indexrelid::regclass::text), {{key}}
{_WORKING_KEYS}
HAVING bool_and(indexrelid IS DISTINCT FROM to_regclass({{key_path}}))"""
_OTHER_KEYS = with_table(
    with_spec(f"SELECT indexrelid::regclass::text, {DROP_KEY}\n{PARTIAL_KEYS}")
)
_OTHER_SIDE_KEYS = f"""\
SELECT {{table}}, indexrelid::regclass::text, {DROP_KEY} FROM pg_index
WHERE indrelid = to_regclass({{path}}) AND (indisunique OR indisexclusion)
    AND {{width}} > {_count_columns("{identifying}")}"""
# A trigger with a partition dependency belongs to the parent table. PostgreSQL 12 has
# no tgparentid to show that.
_TRIGGERS = f"""\
FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
WHERE tgenabled IN ('O', 'A') AND {_is_own("tgrelid")}
    AND NOT EXISTS (SELECT FROM pg_depend
        WHERE classid = pg_trigger.tableoid AND objid = pg_trigger.oid
            AND deptype = 'P')"""
_DIVERSIONS = rf"""SELECT tgrelid::regclass::text, 'trigger', quote_ident(tgname)
{_TRIGGERS}
    AND tgtype & 7 = 7 AND prosrc ~* '\mreturn\s+null\M' -- for each row, before insert
UNION ALL
SELECT ev_class::regclass::text, 'rule', quote_ident(rulename) FROM pg_rewrite
WHERE ev_class = ANY ({OWN_TABLES})
    AND ev_enabled IN ('O', 'A') AND ev_type IN ('2', '3') -- update, insert"""
_WRITE_TO = r"\m(delete\s+from|update|truncate)\s+((only|table)\s+)?(\S+\.)?"
# A trigger that only logs is harmless, so this looks for a write to one of the tables,
# whose name format() may supply, and for an assignment to a key column.
_CHANGING_TRIGGERS = rf"""SELECT tgrelid::regclass::text, quote_ident(tgname)
{_TRIGGERS}
    AND (prosrc ~* '{_WRITE_TO}"?({{name_pattern}}|%[is])\M'
        OR prosrc ~*
            '(;|--[^\n]*\n|\m(begin|then|else))\s*new\."?({{key_pattern}})"?\s*:?=')"""
# An adopted table can have constraints on columns of its own.
_CONSTRAINTS = f"""\
SELECT conrelid::regclass::text, 'the constraint ' || conname, quote_ident(conname)
FROM pg_constraint
WHERE contype IN ('c', 'f') AND conislocal AND {_is_own("conrelid")}
    AND (conrelid <> to_regclass({{path}}) OR EXISTS (SELECT FROM pg_attribute
        WHERE attrelid = conrelid AND attnum = ANY (conkey)
            AND attname IN ({{marker_columns}})))"""
# An identity column works without privileges on its sequence, so the consumers may be
# unable to read it.
# After RESTART or setval(..., false), pg_sequence_last_value is NULL. Only the sequence
# itself then has the next id, and query_to_xml can read it by name.
_LAGGING_SEQUENCE = """\
SELECT CASE WHEN has_sequence_privilege(name, 'SELECT') THEN {table} END,
    'is behind the highest id', highest, name
FROM (SELECT pg_get_serial_sequence({path}, {id}) AS name,
    (SELECT MAX({id_column}) FROM {inbox}{own_ids}) AS highest) AS ids
WHERE CASE WHEN has_sequence_privilege(name, 'SELECT')
    THEN highest > COALESCE(pg_sequence_last_value(name::regclass), substring(
        query_to_xml('SELECT last_value FROM ' || name, false, true, '')::text
        FROM '<last_value>(.+)</last_value>')::numeric - 1)
    ELSE name IS NOT NULL END"""
# The column of an adopted table can be narrower than its sequence.
_EXHAUSTED_SEQUENCES = f"""\
SELECT attrelid::regclass::text, 'has reached its limit', highest,
    seqrelid::regclass::text, quote_ident(attname)
FROM pg_sequence
JOIN pg_depend ON classid = 'pg_class'::regclass AND objid = seqrelid
    AND deptype IN ('a', 'i')
JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid,
LEAST(seqmax, CASE attlen WHEN 2 THEN 32767 WHEN 4 THEN 2147483647 END) AS highest
WHERE attrelid = ANY ({OWN_TABLES})
    AND CASE WHEN has_sequence_privilege(seqrelid, 'SELECT')
        THEN pg_sequence_last_value(seqrelid) >= highest END"""
# A serial column, unlike an identity column, needs a privilege on its sequence. An
# INSERT without rows does not test that, because it draws no number.
_UNUSABLE_SEQUENCE = """\
SELECT 'permission denied for sequence ' || name, name
FROM pg_attribute, pg_get_serial_sequence({path}, {id}) AS name
WHERE attrelid = to_regclass({path}) AND attname = {id} AND attidentity = ''
    AND NOT has_sequence_privilege(name, 'USAGE, UPDATE')"""
_STATE_DEFAULT = """\
SELECT {table}, {name}, {value} FROM pg_attribute
LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attrelid = to_regclass({path}) AND attname = {name}
    AND COALESCE(strpos(pg_get_expr(adbin, adrelid), quote_literal({value})), 0) = 0"""
_SECURED_TABLES = f"unnest({OWN_TABLES}) AS name WHERE row_security_active(name::oid)"
# Role 0 is PUBLIC. A policy also applies to whoever inherits its role's privileges.
_APPLIES_TO_USER = """EXISTS (SELECT FROM unnest(polroles) AS role
        WHERE role = 0 OR pg_has_role(role, 'USAGE'))"""
# Without WITH CHECK, USING also applies to new rows. The policy is named after the
# user, because each one needs a policy on the same table.
_MISSING_POLICIES = f"""\
SELECT name::text,
    'row-level security, but no policy that gives this user every row in all commands',
    quote_ident(current_user || '_all_rows'), quote_ident(current_user)
FROM {_SECURED_TABLES} AND NOT EXISTS (
    SELECT FROM pg_policy WHERE polrelid = name AND polpermissive AND polcmd = '*'
    AND pg_get_expr(polqual, polrelid) = 'true'
    AND COALESCE(pg_get_expr(polwithcheck, polrelid), 'true') = 'true'
    AND {_APPLIES_TO_USER})"""
_RESTRICTIVE_POLICIES = f"""\
SELECT polrelid::regclass::text,
    'the restrictive policy ' || polname || ', which applies to this user',
    quote_ident(polname)
FROM pg_policy WHERE polrelid IN (SELECT name FROM {_SECURED_TABLES})
    AND NOT polpermissive AND {_APPLIES_TO_USER}"""

_CATALOG = Catalog(
    unique_keys="""\
SELECT indexrelid::regclass::text, relname::text, attname::text
FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid
CROSS JOIN unnest((indkey::int2[])[:indnkeyatts - 1]) AS part (number)
LEFT JOIN pg_attribute ON attrelid = indrelid AND attnum = number
WHERE indrelid = to_regclass({path}) AND indisunique AND indisvalid
    AND indimmediate AND indpred IS NULL""",
    is_table="""\
SELECT 1 FROM pg_class WHERE oid = to_regclass({path}) AND relkind IN ('r', 'p')""",
)

_TEMPLATES = (
    Template("key", _KEY, "{{3}}{restore_key}", scope=Scope.KEYED_TABLE),
    Template("key-name", _KEY_NAME, "ALTER INDEX {{1}} RENAME TO {key_name}"),
    Template(
        "collation",
        COLLIDING,
        "ALTER TABLE {inbox} ALTER COLUMN {column} TYPE {type}",
        scope=Scope.TEXT_KEY_COLUMN,
    ),
    Template("other-key", _OTHER_KEYS, "{{2}}"),
    Template("other-key", _OTHER_SIDE_KEYS, "{{2}}", scope=Scope.SIDE_TABLE),
    Template("diversion", _DIVERSIONS, "DROP {{1}} {{2}} ON {{0}}"),
    Template("trigger", _CHANGING_TRIGGERS, "DROP TRIGGER {{1}} ON {{0}}"),
    Template("constraint", _CONSTRAINTS, "ALTER TABLE {{0}} DROP CONSTRAINT {{2}}"),
    Template(
        "default",
        _STATE_DEFAULT,
        "ALTER TABLE {inbox} ALTER {column} SET DEFAULT {value}",
        scope=Scope.STATE_COLUMN,
    ),
    Template(
        "inheritance",
        "SELECT inhparent::regclass::text, inhrelid::regclass::text FROM pg_inherits\n"
        f"WHERE inhparent = ANY ({OWN_TABLES})\n"
        "    AND pg_partition_root(inhparent) IS NULL",
        "Move its rows back, then run ALTER TABLE {{1}} NO INHERIT {{0}}",
    ),
    Template(
        "unlogged",
        "SELECT oid::regclass::text FROM pg_class\n"
        f"WHERE relpersistence = 'u' AND relkind = 'r' AND {_is_own('oid')}",
        "ALTER TABLE {{0}} SET LOGGED",
    ),
    Template("rights", _UNUSABLE_SEQUENCE, "GRANT USAGE ON SEQUENCE {{1}} TO <user>"),
    Template(
        "sequence",
        _LAGGING_SEQUENCE,
        "SELECT setval('{{3}}', {{2}})",
        scope=Scope.TABLE_WITH_ID,
    ),
    Template(
        "sequence",
        _LAGGING_SEQUENCE,
        "SELECT setval('{{3}}', {{2}})",
        # The consumers may not read the outbox.
        only_if="SELECT 1 WHERE has_table_privilege(to_regclass({path}), 'SELECT')",
        scope=Scope.OUTBOX_WITH_ID,
    ),
    Template(
        "sequence",
        _EXHAUSTED_SEQUENCES,
        "ALTER TABLE {{0}} ALTER {{4}} TYPE bigint; "
        "ALTER SEQUENCE {{3}} AS bigint NO MAXVALUE",
    ),
    Template(
        "row-security",
        _MISSING_POLICIES,
        "Each database user of the inbox needs a policy for all rows. If a policy now "
        "isolates tenants, this ends that isolation for this user and table. As the "
        "table's owner, run "
        "CREATE POLICY {{2}} ON {{0}} TO {{3}} USING (true)",
    ),
    Template(
        "row-security",
        _RESTRICTIVE_POLICIES,
        "Limit it to roles that do not use the inbox. If it isolates tenants, this "
        "ends that isolation for the other roles. As the table's owner, run "
        "ALTER POLICY {{2}} ON {{0}} TO <roles>",
    ),
    Template(
        "durability",
        # Neon always turns fsync off, because its storage makes commits durable.
        "SELECT 'fsync', 'off' WHERE current_setting('fsync') = 'off'\n"
        "AND COALESCE(current_setting('neon.timeline_id', true), '') = ''",
        "Run `ALTER SYSTEM SET fsync = on`, then `SELECT pg_reload_conf()`",
    ),
    Template(
        "durability",
        "SELECT 'synchronous_commit', 'off'\n"
        "WHERE current_setting('synchronous_commit') = 'off'",
        "ALTER ROLE CURRENT_USER SET synchronous_commit = on",
    ),
    Template(
        "waiting",
        "SELECT 'lock_timeout', 0\n"
        "WHERE current_setting('lock_timeout') = '0' "
        "AND current_setting('statement_timeout') = '0'",
        "ALTER ROLE CURRENT_USER SET lock_timeout = '5s'",
    ),
)


class PostgreSQLChecks(CheckBuilder):
    """Builds an inbox's checks for PostgreSQL."""

    server_checks = SERVER_CHECKS
    templates = _TEMPLATES
    catalog = _CATALOG
    has_conflict_target = True

    def layout_checks(self) -> Iterable[Check]:
        """Check the partitions, and the tables' registration with Citus."""
        return scaling_checks(self)
