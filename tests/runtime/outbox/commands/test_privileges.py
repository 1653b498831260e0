"""The grants in schema.sql are necessary and sufficient, and `probe` covers the outbox."""

import re

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, role, run, run_printed_grants
from tests.support import trees


@pytest.fixture(params=SERVERS)
def outbox(request, deploy):
    driver = "psycopg" if request.param == "postgresql" else "pymysql"
    url = request.getfixturevalue(f"{request.param}_url")
    deployment = deploy(url.set(drivername=f"{request.param}+{driver}"))
    run(deployment.engine, ["CREATE TABLE credits (id SERIAL)"])  # role() grants access to it.
    return deployment


def documented_grants(dialect, user):
    schema = trees.tree("outbox") / f"golden/outbox/{dialect}/schema.sql"
    return re.findall(f"(GRANT .*) TO {user};", schema.read_text())


def findings(outbox, url, check):
    report = outbox.call(outbox.package, url, "probe", "--json").data
    return [finding["found"] for finding in report["findings"] if finding["fault"] == check]


def test_consumers_can_publish_but_not_read(outbox):
    owner = Counter(outbox.package, outbox.engine)
    *for_inbox, for_outbox = documented_grants(owner.on, "consumer_user")
    with role(owner) as consumer:
        give(owner, consumer, for_inbox)
        (problem,) = findings(outbox, consumer.url, "rights")
        give(owner, consumer, [for_outbox])
        remaining = findings(outbox, consumer.url, "rights") + findings(outbox, consumer.url, "schema")
        with Session(consumer) as session, session.begin():
            message_id = outbox.package.publish(session, outbox.package.Noted(note="a"))
        with consumer.connect() as connection, pytest.raises(sa.exc.DBAPIError, match="denied"):
            connection.execute(sa.select(outbox.table))
    assert outbox.table.name in problem
    assert remaining == []
    assert outbox.ids() == [str(message_id)]


def test_relay_starts_only_with_its_grants(outbox, monkeypatch):
    def no_client(url):
        raise ImportError("No module named 'pika'")

    # This ends the command right after its check of the database.
    monkeypatch.setattr(outbox.module("publisher"), "new_publisher", no_client)
    owner = Counter(outbox.package, outbox.engine)
    grants = documented_grants(owner.on, "relay_user")
    dropped, _ = outbox.add(2)
    with role(owner) as relay:
        give(owner, relay, [grant.replace(", DELETE", "") for grant in grants])
        refused = outbox.call(outbox.package, relay.url, "relay", "--broker", "unused")
        give(owner, relay, grants)
        accepted = outbox.call(outbox.package, relay.url, "relay", "--broker", "unused")
        outbox.call(outbox.package, relay.url, "outbox", "drop", dropped)
        sent = outbox.module("outbox").relay_once(sessionmaker(relay), lambda message: None)
    assert refused.code == 3 and grants[-1] in refused.err
    assert accepted.code == 2 and 'pip install "pika>=' in accepted.err
    assert (sent, outbox.ids()) == (1, [])


def test_the_printed_grants_suffice(outbox):
    (message_id,) = outbox.add(1)
    with role(Counter(outbox.package, outbox.engine)) as relay:
        drop = (outbox.package, relay.url, "outbox", "drop", message_id)
        run_printed_grants(outbox.engine, relay, outbox.call(*drop).err)
        assert outbox.call(*drop).code == 0


def test_probe_finds_an_outbox_that_can_lose_messages(outbox):
    name = outbox.table.name
    if outbox.engine.dialect.name == "postgresql":
        check, change = "unlogged", "SET UNLOGGED"
    else:
        (index,) = sa.inspect(outbox.engine).get_indexes(name)  # It is too wide for MyISAM.
        check, change = "engine", f"DROP INDEX {index['name']}, ENGINE = MyISAM"
    run(outbox.engine, [f"ALTER TABLE {name} {change}"])
    (problem,) = findings(outbox, outbox.engine.url, check)
    assert name in problem


def test_missing_table(outbox):
    outbox.table.drop(outbox.engine)
    result = outbox.run("outbox", "status")
    assert result.code == 3
    assert re.search(r"exist\W+Check that the migrations have run.*GRANT .* TO <user>", result.err)
