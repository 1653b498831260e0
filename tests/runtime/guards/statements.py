"""Each database's statements that redirect the connection, and harmless ones that resemble a rejected statement."""

# These persist on the pooled connection, and would redirect the next marker.
REDIRECTING_STATEMENTS = {
    "postgresql": [
        "SET search_path TO other",
        "SET SESSION search_path = other",
        "SET SCHEMA 'other'",
        "SET ROLE pg_monitor",
        "SET SESSION AUTHORIZATION DEFAULT",
        "RESET search_path",
        "RESET ALL",
        "SELECT set_config('search_path', 'other', false)",
        "SELECT 1, set_config('search_path', 'other', false)",
        "SELECT * FROM set_config('role', 'pg_monitor', false)",
        "SELECT pg_catalog.set_config('search_path', '', FALSE)",
    ],
    "mariadb": ["USE mysql", "/* there */ use mysql"],
    "mysql": ["USE mysql"],
}
ALLOWED = {
    "everywhere": [
        "SELECT 'COMMIT'",
        "SELECT 'a; COMMIT'",
        "SELECT 'it''s; ROLLBACK'",
        "SELECT 1 /* ; COMMIT */",
        "SELECT 1 -- ; COMMIT",
        "SELECT 1 AS committed",
        "UPDATE credits SET message = 'COMMIT' WHERE message = 'nobody'",
    ],
    "postgresql": [
        'SELECT 1 AS "; commit"',
        "SELECT $$; COMMIT$$",
        "SELECT ARRAY[[user::text, ']; COMMIT']]",
        "SELECT $x$; COMMIT; $$ $x$",
        "CREATE TABLE fine (id INTEGER)",
        "CREATE FUNCTION fine() RETURNS INTEGER LANGUAGE sql BEGIN ATOMIC SELECT 1; END",
        "-- a tag\nCREATE /* b */ FUNCTION commented() RETURNS INTEGER LANGUAGE sql BEGIN ATOMIC SELECT 1; END",
        "SET LOCAL search_path TO public",
        "SELECT set_config('search_path', 'public', true)",
        "SELECT set_config('app.tenant', 'a', false)",
    ],
    "sqlite": [
        'SELECT 1 AS "; commit"',
        "CREATE TABLE fine (id INTEGER)",
        "CREATE TEMP TRIGGER fine AFTER INSERT ON credits BEGIN SELECT 1; END",
        "-- a tag\n/* b */ CREATE /* c */ TEMP TRIGGER commented AFTER INSERT ON credits BEGIN SELECT 1; END",
    ],
    "mariadb": [
        "SELECT 1 AS `; commit`",
        r"SELECT 'it\'s; COMMIT'",
        "CREATE TEMPORARY TABLE fine (id INTEGER)",
        "CREATE OR REPLACE TEMPORARY TABLE fine (id INTEGER)",
        "DROP TEMPORARY TABLE IF EXISTS fine",
        "ANALYZE FORMAT=JSON SELECT 1",
        "SET @autocommit = 1",
        "SET SESSION max_statement_time = 100",
        "SET NAMES utf8mb4",
    ],
    "mysql": [
        "SELECT 1 AS `; commit`",
        r"SELECT 'it\'s; COMMIT'",
        "CREATE TEMPORARY TABLE fine (id INTEGER)",
        "DROP TEMPORARY TABLE IF EXISTS fine",
        "SET @autocommit = 1",
        "SET NAMES utf8mb4",
    ],
}
