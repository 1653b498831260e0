"""`probe` reports faults in connection settings and privileges."""

from collections.abc import Callable
from typing import Any

import pytest
from sqlalchemy import Engine, create_engine, event

from inboxgen.runtime.operations.probe.texts import UNLESS_NEWER
from tests.databases.probe.conftest import Probed, sql_of
from tests.databases.probe.damage import FAMILY, insert
from tests.runtime.guards.roles import grants, run_printed_grants

InboxFactory = Callable[[str], Probed]


def new_findings(probed: Probed, engine: Engine | None = None) -> list[dict[str, str]]:
    """Return the faults that probe reports through `engine`, in addition to the baseline."""
    known = probed.baseline.data["findings"]
    return [finding for finding in probed.ask(engine).data["findings"] if finding not in known]


@pytest.mark.parametrize(
    ("fault", "setting"), [("waiting", "lock_timeout = 0"), ("durability", "synchronous_commit = off")]
)
def test_unsafe_role_setting_is_reported(probed_on: InboxFactory, fault: str, setting: str) -> None:
    probed = probed_on("postgresql")
    assert not new_findings(probed)
    probed.run(f"ALTER ROLE CURRENT_USER SET {setting}", engine=probed.account)
    (found,) = new_findings(probed)
    probed.run(found["mend"], engine=probed.account)
    assert (found["fault"], new_findings(probed)) == (fault, [])


@pytest.mark.parametrize("on", FAMILY)
@pytest.mark.parametrize(
    ("fault", "setting"), [("sql-mode", "sql_mode = 'ANSI'"), ("waiting", "innodb_lock_wait_timeout = 100000")]
)
def test_unsafe_connection_setting_is_reported(probed_on: InboxFactory, on: str, fault: str, setting: str) -> None:
    probed = probed_on(on)
    engine = create_engine(probed.account.url, connect_args={"init_command": f"SET SESSION {setting}"})
    (found,) = new_findings(probed, engine)
    assert found["fault"] == fault and found["mend"].startswith("SET GLOBAL")
    # Other tests share the server, so change only this engine's sessions.
    fix = found["mend"].replace("GLOBAL", "SESSION")
    event.listen(engine, "connect", lambda driver, _: driver.cursor().execute(fix))
    assert not new_findings(probed, engine)
    engine.dispose()


@pytest.mark.parametrize("setting", ["synchronous", "journal_mode"])
def test_unsafe_sqlite_pragma_is_reported(probed_on: InboxFactory, setting: str) -> None:
    probed = probed_on("sqlite")
    engine = create_engine(probed.owner.url)
    event.listen(engine, "connect", lambda driver, _: driver.execute(f"PRAGMA {setting} = OFF"))
    (found,) = new_findings(probed, engine)
    assert (found["fault"], found["found"]) == ("durability", f"{setting} is OFF")
    event.listen(engine, "connect", lambda driver, _: driver.execute(sql_of(found["mend"])).close())
    assert not new_findings(probed, engine)
    engine.dispose()


@pytest.mark.parametrize("on", ["postgresql", *FAMILY, "sqlite"])
def test_autocommit_connection_is_reported(probed_on: InboxFactory, on: str) -> None:
    probed = probed_on(on)
    engine = create_engine(probed.account.url, isolation_level="AUTOCOMMIT")
    (found,) = new_findings(probed, engine)
    assert found["fault"] == "delivery" and "AUTOCOMMIT" in found["found"]
    engine.dispose()


@pytest.mark.parametrize("right", ["INSERT", "UPDATE"])
@pytest.mark.parametrize("on", ["postgresql", *FAMILY])
def test_missing_privilege_is_reported(probed_on: InboxFactory, on: str, right: str) -> None:
    probed = probed_on(on)
    account: Any = probed.account.url.username
    assert not new_findings(probed)
    probed.run(f"REVOKE {right} ON inbox FROM {account}")
    found = new_findings(probed)
    run_printed_grants(probed.owner, probed.account, found[0]["mend"])
    assert {finding["fault"] for finding in found} == {"rights"}
    assert "denied" in found[0]["found"] and found[0]["mend"] == f"{grants(probed.package, on)[0]} TO <user>"
    assert not new_findings(probed)


def test_lagging_sequence_is_reported(probed_on: InboxFactory) -> None:
    """The consumers' user cannot read the sequence, which probe reports. The owner gets a working fix."""
    probed = probed_on("postgresql")
    probed.run(insert(", id", "'a', 'credit', '2040-01-01 00:00:00', 1000000"))
    assert "sequence" in probed.ask().data["unseen"] and not new_findings(probed)
    found = [finding for finding in probed.ask(probed.owner).data["findings"] if finding["fault"] == "sequence"]
    assert found[0]["found"] == "the id sequence of table inbox is behind the highest id, 1000000"
    probed.run(found[0]["mend"])
    assert "sequence" not in str(probed.ask(probed.owner).data)
    probed.run("DELETE FROM inbox")


def test_sqlite_column_that_merges_distinct_ids_is_reported(probed_on: InboxFactory) -> None:
    probed = probed_on("sqlite")
    assert not new_findings(probed)
    with probed.owner.connect() as connection:
        made = connection.exec_driver_sql("SELECT sql FROM sqlite_master WHERE name = 'inbox'").scalar_one()
    index = "CREATE UNIQUE INDEX ix_inbox_message_id_consumer ON inbox (message_id, consumer)"
    merging = made.replace("BINARY", "NOCASE", 1)
    assert merging != made
    probed.run("DROP TABLE inbox", merging, index)
    found = new_findings(probed)
    probed.run("DROP TABLE inbox", made, index)
    assert {finding["fault"]: finding["found"] for finding in found} == {
        "collation": "the collation of inbox.message_id treats different values as equal",
        "key": f"table inbox needs a unique key on (message_id, consumer), but has {index}",
    }
    assert not new_findings(probed)


def test_sqlite_cannot_drop_a_unique_constraint(probed_on: InboxFactory) -> None:
    probed = probed_on("sqlite")
    assert not new_findings(probed)
    with probed.owner.connect() as connection:
        query = "SELECT sql FROM sqlite_master WHERE tbl_name = 'inbox' ORDER BY type DESC"
        table, *indexes = connection.exec_driver_sql(query).scalars()
    probed.run("DROP TABLE inbox", table.removesuffix(")") + ", UNIQUE (message_id))", *indexes)
    found = new_findings(probed)
    probed.run("DROP TABLE inbox", table, *indexes)
    assert [finding["mend"] for finding in found] == [f"{UNLESS_NEWER}Rebuild the table without it"]
