"""The parts of catalog queries that several modules share."""

from textwrap import indent

# The first element, the marker table, gives its type to the others.
OWN_TABLES = "ARRAY[{path}::regclass{side_paths}]"

# The statement that drops the index of a pg_index row. DROP INDEX fails if the index
# belongs to a constraint.
DROP_KEY = """COALESCE((
    SELECT 'ALTER TABLE ' || conrelid::regclass::text
        || ' DROP CONSTRAINT ' || quote_ident(conname)
    FROM pg_constraint WHERE conindid = indexrelid AND contype IN ('p', 'u', 'x')
), 'DROP INDEX ' || indexrelid::regclass::text)"""

_WITH_SPEC = """\
SELECT found.* FROM (VALUES (
    to_regclass({path}),
    to_regclass({key_path}),
    ARRAY[{parts}], ARRAY[{times}]
)) AS spec (inbox, dedup_key, key_columns, time_columns), LATERAL ("""

# The unique keys that would reject valid claims. Adoption revisions contain this text.
# ON CONFLICT fails if any key on its columns is deferrable, even if the deduplication
# key is not.
PARTIAL_KEYS = """\
FROM pg_index, LATERAL (SELECT ARRAY(
    SELECT attname::text FROM pg_attribute WHERE attrelid = inbox
    AND attnum = ANY ((indkey::int2[])[0 : indnkeyatts - 1]))) AS key (names)
WHERE indrelid = inbox AND (indisunique OR indisexclusion)
AND indexrelid IS DISTINCT FROM dedup_key AND CASE WHEN names <@ key_columns
    THEN NOT (names @> key_columns AND indimmediate) OR EXISTS (
        SELECT FROM pg_collation
        WHERE oid = ANY (indcollation) AND NOT collisdeterministic)
    ELSE NOT names @> key_columns AND COALESCE(indpred, indexprs) IS NULL
    AND NOT EXISTS (  -- a column whose value or default differs between claims
        SELECT FROM pg_attribute
        LEFT JOIN pg_attrdef ON adrelid = inbox AND adnum = attnum,
        COALESCE(pg_get_expr(adbin, inbox), 'NULL') AS value
        WHERE attrelid = inbox AND attname = ANY (names) AND CASE
            WHEN attname = ANY (key_columns) THEN false
            WHEN attname = ANY (time_columns) OR attidentity <> '' THEN true
            WHEN value !~ '^NULL' THEN value !~ '^([''0-9]|true$|false$)'
            ELSE pg_get_indexdef(indexrelid) !~ 'NULLS NOT DISTINCT' END)
END"""


def with_spec(query: str) -> str:
    """Define `inbox`, `dedup_key`, `key_columns` and `time_columns` for `query`."""
    return f"{_WITH_SPEC}\n{indent(query, '    ')}\n) AS found"
