"""The text output and errors of `probe`."""

import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from sqlalchemy import URL, create_engine

from tests.databases.probe.conftest import Probed
from tests.runtime.external_effects.harness import SPEC
from tests.runtime.guards.roles import grants
from tests.support.command_line import Call, one_line
from tests.support.generated import generated

InboxFactory = Callable[[str], Probed]
APPLICATION = """
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker
sessions = sessionmaker(create_engine({url!r}, connect_args={{"options": "-c lock_timeout=5s"}}))
port = 5432
"""
CLAIM = "claim: sent together with BEGIN\n"


def test_the_printed_fix_resolves_the_problem(probed_on: InboxFactory, call: Call) -> None:
    probed = probed_on("sqlite")
    assert call(probed.package, probed.owner.url, "probe") == (0, "no problems found\n", "")
    probed.run("DROP INDEX ix_inbox_message_id_consumer")
    result = call(probed.package, probed.owner.url, "probe")
    repair = result.out.rpartition(". ")[2]
    assert result.code == 1 and result.out.count("\n") == 1
    assert result.out.startswith("key: table inbox needs a unique key on (message_id, consumer), but has none. ")
    probed.run(repair)
    report = call(probed.package, probed.owner.url, "probe", "--json").data
    assert report == {"status": "healthy", "findings": [], "warnings": [], "unseen": {}}


def test_skipped_checks_are_reported(probed_on: InboxFactory, call: Call) -> None:
    probed = probed_on("postgresql")
    result = call(probed.package, probed.account.url, "probe")
    skipped = "unknown: could not check sequence: insufficient privileges\nthe other checks passed\n"
    assert result == (0, skipped + CLAIM, "")
    assert call(probed.package, probed.account.url, "probe", "--live") == (0, "no problems found\n" + CLAIM, "")


def test_it_says_how_the_claim_is_sent(probed_on: InboxFactory, call: Call, monkeypatch: pytest.MonkeyPatch) -> None:
    probed = probed_on("postgresql")

    def claim(driver: str = "psycopg") -> str:
        url = probed.account.url.set(drivername=f"postgresql+{driver}")
        return call(probed.package, url, "probe", "--json").data["claim"]

    assert claim() == "sent together with BEGIN"
    assert claim("psycopg2") == "sent after BEGIN, because the driver is psycopg2, not psycopg"
    monkeypatch.setattr("psycopg.Pipeline.is_supported", lambda: False)
    assert claim() == "sent after BEGIN, because libpq is older than version 14"


def test_missing_table_privilege_or_server(probed_on: InboxFactory, call: Call, sqlite_url: URL) -> None:
    probed = probed_on("postgresql")
    account = probed.account.url
    probed.run(f"REVOKE ALL ON inbox FROM {account.username}")
    for live in ((), ("--live",)):
        assert "the required privileges." in one_line(call(probed.package, account, "probe", *live), 3)
        one_line(call(probed.package, account.set(port=1), "probe", *live), 3)
    probed.run(f"{grants(probed.package, 'postgresql')[0]} TO {account.username}")
    with create_engine(sqlite_url).begin() as connection:
        connection.exec_driver_sql("CREATE TABLE something (id INTEGER)")
    assert "Check that the migrations have run" in one_line(call(generated(SPEC), sqlite_url, "probe"), 3)


def test_the_sessions_option(
    probed_on: InboxFactory, call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The session factory has a lock timeout that is not visible in the URL or the role."""
    probed = probed_on("postgresql")
    url = probed.owner.url.render_as_string(hide_password=False)
    (tmp_path / "my_shop.py").write_text(APPLICATION.format(url=url))
    monkeypatch.syspath_prepend(tmp_path)
    assert call(probed.package, url, "probe").out.startswith("waiting: lock_timeout is 0")
    result = call(probed.package, None, "probe", "--sessions", "my_shop:sessions")
    assert result == (0, "no problems found\n" + CLAIM, "")
    for place in ("my_shop", "my_shop:port", "my_shop:nothing", "no_shop:sessions"):
        assert place in one_line(call(probed.package, None, "probe", "--sessions", place), 2)
    del sys.modules["my_shop"]


def test_schema_option_probes_one_tenant(postgresql_url: URL, call: Call) -> None:
    spec = "inbox: orders\ndialects: [postgresql]\ntable: {schema: per-tenant}\nconsumers: [credit]\nretention: 9d\n"
    package = generated(spec)
    engine = create_engine(postgresql_url.set(drivername="postgresql+psycopg"))
    for tenant in ("one", "other"):
        with engine.execution_options(schema_translate_map={None: tenant}).begin() as connection:
            connection.exec_driver_sql(f"CREATE SCHEMA {tenant}")
            package.models.Base.metadata.create_all(connection)
    with engine.begin() as connection:
        connection.exec_driver_sql("DROP INDEX other.ix_inbox_message_id_consumer")
    result = [call(package, engine.url, "probe", "--schema", tenant).out for tenant in ("one", "other")]
    assert ["key: table inbox" in output for output in result] == [False, True]
    assert 'ON "other"."inbox"' in result[1]
    engine.dispose()
