"""Generate `seed.sql`, the statements that the `seed` command executes."""

from sqlalchemy import bindparam, insert, literal_column, select

from inboxgen.dialects import databases_of
from inboxgen.dialects.database import Database
from inboxgen.dialects.seed import seed_queries
from inboxgen.model import Dialect, FileKind, Inbox, RenderedFile
from inboxgen.model.seed import Seed
from inboxgen.runtime.operations.seed import REQUIRE_ALL_ROWS
from inboxgen.schema import build_table
from inboxgen.targets.sql.compiler import readable_sql


def seed_scripts(inbox: Inbox) -> tuple[RenderedFile, ...]:
    """Return one file per dialect, or none if the spec has no `seed`."""
    if inbox.seed is None:
        return ()
    files = []
    for database in databases_of(inbox.dialects):
        path = f"{inbox.golden_folder}/{database.dialect}/seed.sql"
        files.append(RenderedFile(path, _script(inbox, inbox.seed, database), FileKind.GENERATED))
    return tuple(files)


def _script(inbox: Inbox, seed: Seed, database: Database) -> str:
    queries = seed_queries(seed, database)
    clock = readable_sql(select(literal_column(database.ago("0"))), database.dialect)
    find_markers, insert_markers = _marker_statements(inbox, database)
    header = "-- Every statement that `seed` executes. Each page has its own transaction.\n"
    if inbox.table.per_tenant:
        header += "-- Both tables are in the tenant's schema.\n"
    if database.dialect is Dialect.POSTGRESQL:
        header += f"\n-- Make the next query fail if a policy would hide rows.\n{REQUIRE_ALL_ROWS};\n"
    return f"""\
{header}
-- Abort if a row would be in no page.
{queries.null_positions};

-- Find the end of the first page.
{queries.first_end};

-- Find the end of a later page.
{queries.next_end};

-- Read a table that fits in one page: whether each row is processed, its consumer, time and key.
{queries.only_page};

-- Read the first page of a larger table.
{queries.first_page};

-- Read a later page.
{queries.next_page};

-- Read the last page.
{queries.last_page};

-- Read the time for the rows whose own time is missing or in the future.
{clock};

-- Find the markers that exist. MessageKey has validated and encoded the keys, as it does for a delivery.
-- Each list has one parameter per distinct value.
{find_markers};

-- Insert the others, with one row of values each. Verifying omits this.
{insert_markers};
"""


def _marker_statements(inbox: Inbox, database: Database) -> tuple[str, str]:
    """Compile the lookup and the INSERT for one marker. A test compares them with what the package executes."""
    names = inbox.table
    table = build_table(inbox, database.dialect)
    key = {column.column: bindparam(column.field, type_=table.c[column.column].type) for column in inbox.key}
    key[names.consumer] = bindparam("consumer", type_=table.c[names.consumer].type)
    lookup = select(*table.c[*key]).where(*(table.c[name].in_([value]) for name, value in key.items()))
    values = dict(key)
    values[names.received_at] = bindparam("received_at")
    values[names.processed_at] = bindparam("processed_at")
    return readable_sql(lookup, database.dialect), readable_sql(insert(table).values(values).inline(), database.dialect)
