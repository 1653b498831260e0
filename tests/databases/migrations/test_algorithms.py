"""MySQL and MariaDB: a revision rebuilds a table only if it says so, and concurrent duplicates do not break it.

An online rebuild on MySQL fails with error 1062 if any duplicate insert is rejected while it runs.
"""

import re
from collections.abc import Callable, Iterator
from itertools import count, pairwise

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.exc import DBAPIError

from inboxgen.dialects.mysql import MySQL
from inboxgen.model import MYSQL_DIALECTS
from tests.databases.migrations.cases import CASES, CHANGED, Case
from tests.databases.migrations.databases import Database
from tests.databases.migrations.offline import statements
from tests.databases.migrations.redelivery import DUPLICATE, redelivered
from tests.databases.migrations.repositories import Release, repository
from tests.databases.migrations.upgrade import create_with_markers, run_alembic
from tests.generator.changes.trees import ALL_TREES, named_tree
from tests.support.forks import alembic

# MariaDB has its own rules for changing a column's type in place. Its other DDL is mostly MySQL's.
PAIRS = [
    *(pair for pair in CHANGED if pair[1] == "mysql"),
    *((name, "mariadb") for name in ("widen_key", "widen_key_by_a_byte", "ascii_to_string")),
]
FEW, MANY = 400, 20_000  # rows
MEANT = re.compile(
    r"ALGORITHM=INSTANT|ALGORITHM=INPLACE, LOCK=NONE|ALGORITHM=COPY, LOCK=SHARED|(ADD|DROP) COLUMN .*, LOCK=SHARED"
)
COMBINED = "ALTER TABLE inbox DROP INDEX ix_inbox_message_id_tenant_consumer, DROP COLUMN tenant"
# Statements that prepare the table. Only an ordinary table supports instant ADD COLUMN and DROP COLUMN.
ORDINARY = "SELECT 1"
TABLES = {
    "an ordinary table": ORDINARY,
    "compressed rows": "ALTER TABLE inbox ROW_FORMAT=COMPRESSED",
    "a full-text index": "ALTER TABLE inbox ADD COLUMN note TEXT, ADD FULLTEXT INDEX by_note (note)",
}
USED_UP = 4092  # MySQL, ER_INNODB_MAX_ROW_VERSION


def space(database: Database, tables: tuple[str, ...]) -> int:
    """The file that holds the inbox, under whichever name: a table that is rebuilt gets another one."""
    catalogue = "innodb_tables" if database.engine == "mysql" else "innodb_sys_tables"
    names = ", ".join(f"'{database.owner.database}/{table}'" for table in tables)
    ((found,),) = database.rows(f"SELECT space FROM information_schema.{catalogue} WHERE name IN ({names})")
    return int(found)


def header_of(script: str) -> str:
    """Return a script's comments as one line."""
    return " ".join(line.removeprefix("-- ") for line in script.splitlines() if line.startswith("-- "))


def migrate(case: Case, where: Database, after: Release, command: str) -> bool:
    """Run a revision, once, while duplicates come; whether it rebuilt the table."""
    before = space(where, case.tables)
    with redelivered(case, where) as duplicates:
        status, output = alembic(after.folder, where.url, f"-x settle_inbox={case.tables[-1]} {command}")
    assert status == 0, output
    assert duplicates.refused
    assert not duplicates.accepted
    return space(where, case.tables) != before


def lead(
    case: Case, where: Database, before_columns: Callable[[], None] = lambda: None
) -> Iterator[tuple[str, str, bool]]:
    """Run each revision up and then down. Yield its command, its header, and whether it rebuilt the table."""
    releases = repository(case.name)
    steps = [(was, now) for was, now in pairwise(releases.releases) if was.head != now.head]
    commands = [(now, f"upgrade {now.head}", False) for _, now in steps]
    commands += [(now, f"downgrade {was.head}", True) for was, now in reversed(steps)]
    for release, command, back in commands:
        header = header_of(release.sql_file(where.engine, down=back))
        if MySQL.column_locks in header:
            before_columns()
        yield command, header, migrate(case, where, release, command)


def prepared(name: str, where: Database, rows: int = MANY) -> Case:
    case = CASES[name]
    create_with_markers(case, repository(name).old, where, rows)
    return case


@pytest.mark.parametrize("dialect", MYSQL_DIALECTS)
def test_each_alter_states_its_algorithm(dialect: str) -> None:
    scripts = [path for name in ALL_TREES for path in named_tree(name).rglob(f"{dialect}/**/0*.sql")]
    executed = (" ".join(sql.split()) for path in scripts for sql in statements(path.read_text(encoding="utf-8")))
    alters = [alter for sql in executed for alter in re.findall(r"ALTER TABLE .*", sql)]
    assert alters
    assert [alter for alter in alters if not MEANT.search(alter)] == []


# Every revision runs up and down on MySQL here, and on the other databases in tests/generator/changes/test_upgrade.py.
@pytest.mark.parametrize(("name", "where"), PAIRS, indirect=["where"], ids=str)
def test_table_is_rebuilt_only_when_announced(name: str, where: Database) -> None:
    for command, header, rebuilt in lead(prepared(name, where, FEW), where):
        assert rebuilt == (MySQL.copy_locks in header), command


# Each of the two changes adds the column in one direction and drops it in the other. MySQL needs many rows, so it gets
# only one kind of table.
@pytest.mark.parametrize(
    ("where", "name", "table"),
    [*(("mariadb", "add_key_column", table) for table in TABLES), ("mysql", "remove_key_column", "compressed rows")],
    indirect=["where"],
)
def test_column_changes_rebuild_only_tables_without_instant_ddl(name: str, table: str, where: Database) -> None:
    before = TABLES[table]
    # Duplicates can only break a rebuild on MySQL, which must last long enough for one to arrive.
    case = prepared(name, where, MANY if where.engine == "mysql" and before != ORDINARY else FEW)
    where.run(before)
    for command, header, rebuilt in lead(case, where):
        assert rebuilt == (MySQL.column_locks in header and before != ORDINARY), command


@pytest.mark.parametrize("where", ["mysql"], indirect=True)
def test_column_changes_succeed_at_the_row_version_limit(where: Database) -> None:
    numbers = count()

    def use_up() -> None:
        # Dropping the column again also uses a row version, and ALTER TABLE is much faster on a narrow table.
        column = f"more{next(numbers)}"
        actions = [f"ADD COLUMN {column} INT", f"DROP COLUMN {column}"] * 150
        with pytest.raises(DBAPIError, match=str(USED_UP)):
            where.run(*(f"ALTER TABLE inbox {action}, ALGORITHM=INSTANT" for action in actions))

    for command, header, rebuilt in lead(prepared("remove_key_column", where), where, use_up):
        assert rebuilt == (MySQL.column_locks in header), command


@pytest.mark.parametrize("where", ["mysql"], indirect=True)
def test_dropping_key_and_column_together_fails_under_duplicates(where: Database) -> None:
    """This control shows that the preceding tests can fail."""
    case = prepared("remove_key_column", where)
    new = repository(case.name).new
    run_alembic(new, where, f"upgrade {new.head}")
    with redelivered(case, where), pytest.raises(DBAPIError, match=str(DUPLICATE)):
        where.run(COMBINED)


@pytest.mark.parametrize("where", MYSQL_DIALECTS, indirect=True)
def test_column_is_kept_if_dropping_its_key_fails(where: Database) -> None:
    """Dropping the key times out on a lock, and the client continues, as `mysql --force` does."""
    case = prepared("remove_key_column", where, FEW)
    releases = repository(case.name)
    run_alembic(releases.new, where, f"upgrade {releases.new.head}")
    failed = []
    with create_engine(where.owner).connect() as client, create_engine(where.owner).connect() as holder:
        holder.execute(text("SELECT 1 FROM inbox LIMIT 1"))
        for statement in statements(releases.last.sql_file(where.engine)):
            try:
                client.exec_driver_sql(statement)
            except DBAPIError:
                failed.append(statement)
                holder.rollback()
    # After the timeout, the next step is refused as it is prepared, which leaves nothing to execute.
    assert failed == ["EXECUTE step", "PREPARE step FROM @step", "EXECUTE step"]
    assert where.rows("SELECT COUNT(tenant) FROM inbox") == [(FEW,)]
    run_alembic(releases.last, where, "upgrade head", "check")
