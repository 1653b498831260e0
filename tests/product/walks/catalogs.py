"""A database's schema as a set of facts. It omits the order of columns, because a revision appends new ones."""

import re

import sqlalchemy as sa

MYSQL_QUERIES = [
    f"SELECT table_name, {columns} FROM information_schema.{view} WHERE table_schema = DATABASE()"
    for view, columns in {
        "tables": "table_type, engine, table_comment, create_options",
        "columns": "column_name, column_type, is_nullable, column_default, collation_name, extra",
        "statistics": "index_name, non_unique, seq_in_index, column_name",
    }.items()
]
QUERIES = {
    "postgresql": [
        """SELECT relname, relkind, reloptions::text, obj_description(oid) FROM pg_class
        WHERE relkind IN ('r', 'p', 'v') AND relnamespace = 'public'::regnamespace""",
        """SELECT table_name, column_name, udt_name, character_maximum_length, is_nullable, column_default,
        collation_name, is_identity FROM information_schema.columns WHERE table_schema = 'public'""",
        "SELECT tablename, indexdef FROM pg_indexes WHERE schemaname = 'public'",
        """SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid) FROM pg_constraint
        WHERE contype <> 'n' AND connamespace = 'public'::regnamespace""",
    ],
    "sqlite": ["SELECT name, sql FROM sqlite_master WHERE sql IS NOT NULL"],
    "mysql": MYSQL_QUERIES,
    "mariadb": MYSQL_QUERIES,
}


def catalog(url):
    """Describe the tables, views, columns, indexes and constraints."""
    with sa.create_engine(url, poolclass=sa.NullPool).connect() as connection:
        facts = {tuple(row) for query in QUERIES[url.get_backend_name()] for row in connection.exec_driver_sql(query)}
    if url.get_backend_name() == "sqlite":
        facts = {(name, clause) for name, statement in facts for clause in _sqlite_clauses(statement)}
    return {fact for fact in facts if fact[0] not in ("alembic_version", "sqlite_sequence")}


def _sqlite_clauses(statement):
    # SQLite does not enforce a length, so a widening leaves the declared one.
    statement = re.sub(r"VARCHAR\(\d+\)", "VARCHAR", statement)
    statement = re.sub(r'[\s"]', "", statement)
    if table := re.fullmatch(r"CREATETABLE\w+\((.*)\)(.*)", statement):
        definitions, options = table.groups()
        return [*re.split(r",(?![^()]*\))", definitions), options]
    return [statement]


def run_script(url, script):
    """Execute the statements of a schema.sql."""
    statements = re.sub(r"(?m)^--.*", "", script).split(";\n")
    with sa.create_engine(url, poolclass=sa.NullPool, isolation_level="AUTOCOMMIT").connect() as connection:
        for statement in filter(str.strip, statements):
            connection.exec_driver_sql(statement, execution_options={"no_parameters": True})
