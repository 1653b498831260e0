"""Purge scans the primary key on every database and needs no other index. Its SQL file deletes the same rows."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import create_engine, event, insert, literal_column, select

from inboxgen.model import MYSQL_DIALECTS
from inboxgen.spec import load
from inboxgen.targets.package.operations.purge import BATCH
from inboxgen.targets.sql.purge import purge_scripts
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.external_effects.harness import SPEC, ExternalInbox
from tests.runtime.operations.markers import OLD, YOUNG, left, mark, purge

EXPLAIN = {
    "postgresql": "EXPLAIN ",
    "sqlite": "EXPLAIN QUERY PLAN ",
    "mariadb": "EXPLAIN ",
    "mysql": "EXPLAIN FORMAT=TRADITIONAL ",
}
# Patterns for a query plan step that scans the whole table or another index.
WHOLE = {
    "postgresql": r"Seq Scan on inbox|using ix_",
    "sqlite": r"SCAN inbox(?! USING INTEGER PRIMARY KEY)|USING (COVERING )?INDEX",
    **dict.fromkeys(MYSQL_DIALECTS, r"'inbox', (None, )?'(ALL|index)', .*(?<!'PRIMARY', '8')"),
}


def multiply(inbox: ExternalInbox, times: int) -> None:
    """Multiply the markers, giving each copy a unique id."""
    table = inbox.package.Marker.__table__
    columns = [column for column in table.c if column.name not in ("id", "message_id")]
    for number in range(times):
        new = literal_column(f"'{number} '").concat(table.c.message_id)
        if inbox.engine.dialect.name in MYSQL_DIALECTS:
            new = literal_column(f"CONCAT('{number} ', message_id)")
        with inbox.engine.begin() as connection:
            query = select(new, *columns)
            connection.execute(insert(table).from_select(["message_id", *(column.name for column in columns)], query))


@pytest.mark.parametrize("on", EXPLAIN)
def test_purge_uses_only_the_primary_key(inbox_on: Callable[[str], ExternalInbox], on: str) -> None:
    inbox = inbox_on(on)
    mark(inbox, OLD, 100)
    multiply(inbox, 7)
    mark(inbox, YOUNG, 100)
    with inbox.engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql("ANALYZE TABLE inbox" if on in MYSQL_DIALECTS else "ANALYZE inbox")
    plans: dict[str, list[str]] = {}

    def explain(connection: Any, cursor: Any, sql: str, parameters: Any, *_: object) -> None:
        if (found := re.match("SELECT max|DELETE", sql)) and found[0] not in plans:
            with other.connect() as connection:
                rows = connection.exec_driver_sql(EXPLAIN[on] + sql, parameters)
                plans[found[0]] = [str(tuple(row)) for row in rows]

    other = create_engine(inbox.engine.url)
    event.listen(inbox.engine, "before_cursor_execute", explain)
    try:
        assert purge(inbox) == 100 * 2**7
    finally:
        event.remove(inbox.engine, "before_cursor_execute", explain)
        other.dispose()
    assert len(plans) == 2
    for plan in plans.values():
        assert not [step for step in plan if re.search(WHOLE[on], step)], plan
        assert re.search("PRIMARY|pk_inbox", str(plan)), plan


def sql_file(on: str, folder: Path) -> str:
    """Return the inbox's purge.sql with a small batch size, as a scheduler would run it."""
    spec = folder / "orders.yaml"
    spec.write_text(SPEC)
    script = next(file.text for file in purge_scripts(load(spec)) if f"/{on}/" in file.path).replace(str(BATCH), "10")
    return f"{script}CALL purge_orders();" if on in MYSQL_DIALECTS else script


@pytest.mark.parametrize("on", EXPLAIN)
def test_sql_file_deletes_the_same_markers(inbox_on: Callable[[str], ExternalInbox], on: str, tmp_path: Path) -> None:
    inbox = inbox_on(on)
    database = Database(on, inbox.engine.url, inbox.engine.url)
    mark(inbox, OLD, 25)
    kept = mark(inbox, YOUNG, 5) + mark(inbox, OLD, state="parked", processed_at=None)
    mark(inbox, OLD, 5)
    for count in (26, 16, 6) if on == "sqlite" else (6,):  # SQLite has no loops, so each run deletes one batch
        with skip_without_server():
            assert not run_script(database, sql_file(on, tmp_path))
        assert left(inbox.package, inbox.engine) == count
    with inbox.engine.connect() as connection:
        assert set(connection.scalars(select(inbox.package.Marker.message_id))) == set(kept)
    assert purge(inbox) == 0


@pytest.mark.parametrize("on", ["postgresql", "mariadb", "mysql"])
def test_the_sql_file_skips_locked_rows(inbox_on: Callable[[str], ExternalInbox], on: str, tmp_path: Path) -> None:
    inbox = inbox_on(on)
    mark(inbox, OLD, 15)
    with inbox.engine.begin() as connection:
        marker = inbox.package.Marker
        first = connection.scalar(select(marker.id).order_by(marker.id).limit(1))
        connection.execute(select(marker.id).where(marker.id == first).with_for_update()).all()
        with skip_without_server():
            assert not run_script(Database(on, inbox.engine.url, inbox.engine.url), sql_file(on, tmp_path))
        assert left(inbox.package, inbox.engine) == 1
