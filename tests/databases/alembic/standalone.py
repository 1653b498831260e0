"""Standalone inboxes whose first revisions differ, and the catalog that a database has for one."""

from pathlib import Path

from sqlalchemy import URL, text

from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect, Inbox
from tests.support.repositories import Repository
from tests.support.servers import autocommit_engine
from tests.support.tree_copies import copy_generated

ALL_DIALECTS = "postgresql, mssql, sqlite, mysql, mariadb"
EVERY_KEY_TYPE = "key: {message_id: uuid, source: string(40), tenant: ascii(20), digest: bytes(32), serial: bigint}\n"
OPTIONS = {
    "default": "",
    "every key type": EVERY_KEY_TYPE,
    "alternate key": "uniqueness: alternate-key\nkey: {event_id: string(255)}\n",
    "ef-core": "naming: ef-core\nkey: {message_id: string(36)}\n",
    # Each database reserves one of these words, although SQLAlchemy would not quote it there.
    "reserved words": (
        "table: tablesample\nkey: {nothing: uuid, qualify: bigint, delete_domain_id: bigint}\n"
        "names: {primary_key: collation, dedup_key: concurrently}\n"
    ),
    "quotes": """table: "in \\"b`o]x {o'clock}"\nnames: {message_id: "it's \\"id\\""}\n""",
    "not ascii": "table: zürich\nnames: {message_id: łódź}\n",
}

_POSTGRESQL = (
    """SELECT attname, format_type(atttypid, atttypmod), CAST(CAST(attcollation AS regcollation) AS text), attnotnull,
        attidentity, atthasdef
    FROM pg_attribute WHERE attrelid = to_regclass(:table) AND attnum > 0 ORDER BY attnum""",
    "SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = to_regclass(:table) ORDER BY 1",
    "SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = to_regclass(:table) ORDER BY 1",
    "SELECT obj_description(oid), reloptions, relpersistence FROM pg_class WHERE oid = to_regclass(:table)",
)


def spec_for(dialects: str, options: str = "") -> str:
    """Return the spec of a standalone inbox."""
    return f"inbox: orders\ndialects: [{dialects}]\nruntime: none\nconsumers: [credit, email]\n{options}"


def copy_first_tree(root: Path, dialects: str, options: str = "") -> Repository:
    """Copy what `generate` writes in an empty folder."""
    copy_generated(root, (spec_for(dialects, options), "--init-alembic"))
    return Repository(root)


def generate(root: Path, dialects: str, options: str = "") -> Repository:
    """Generate a standalone inbox, with a new Alembic environment unless `root` has one."""
    repository = Repository(root)
    answer = repository.new(spec_for(dialects, options), "--init-alembic")
    assert answer.code == 0, answer.output
    return repository


def first_revision_path(root: Path) -> Path:
    """Return the revision that creates the inbox."""
    (path,) = root.rglob("*_orders_create_inbox.py")
    return path


def server_of(url: URL) -> Dialect:
    """Return the database that answers at `url`, which for a mysql:// URL can be MariaDB."""
    with autocommit_engine(url).connect() as connection:
        return Dialect("mariadb" if getattr(connection.dialect, "is_mariadb", False) else connection.dialect.name)


def catalog(url: URL, inbox: Inbox) -> list[object]:
    """Return the database's own description of the marker table, which must exist."""
    dialect = server_of(url)
    table = DATABASES[dialect].table_name(inbox)
    found: list[object]
    with autocommit_engine(url).connect() as connection:
        if dialect is Dialect.POSTGRESQL:
            found = [row for query in _POSTGRESQL for row in connection.execute(text(query), {"table": table})]
        elif dialect is Dialect.SQLITE:
            # SQLite stores the statements as they were written, and `schema.sql` quotes every name.
            query = text("SELECT name, sql FROM sqlite_master WHERE tbl_name = :table ORDER BY name")
            rows = connection.execute(query, {"table": inbox.table.name})
            found = [(name, str(sql).replace('"', "").split()) for name, sql in rows]
        else:
            found = list(connection.execute(text(f"SHOW CREATE TABLE {table}")).one()[1].splitlines())
    assert found, f"{table} does not exist"
    return found
