"""MariaDB with a replica, and as a Galera cluster."""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from sqlalchemy import exc

from tests.databases.topology.private_servers import MariaDB, free_port
from tests.databases.topology.waiting import wait_until
from tests.databases.topology.workload import CONSUMERS, create_tables, effects
from tests.support.servers import NO_GALERA


def status(server, name):
    return server.sql(f"SELECT variable_value FROM information_schema.global_status WHERE variable_name = '{name}'")[0]


def test_probe_recognizes_each_kind_of_replication(probe):
    with MariaDB() as primary, MariaDB() as replica:
        primary.create()
        primary.start("--log-bin")
        create_tables(primary)
        assert probe(primary.url())["warnings"] == []
        replica.create()
        replica.start("--read-only", "--rpl-semi-sync-slave-enabled")
        replica.sql(f"CHANGE MASTER TO master_host = '127.0.0.1', master_port = {primary.port}, master_user = 'root'")
        replica.sql("START SLAVE")
        wait_until(lambda: "effects" in replica.sql("SHOW TABLES"))

        assert probe(replica.url())["findings"] == ["standby: read_only = ON"]
        report = probe(primary.url())
        assert (report["code"], report["warnings"]) == (0, ["replication: the server reports asynchronous replicas: 1"])
        primary.sql("SET GLOBAL rpl_semi_sync_master_enabled = ON")
        assert probe(primary.url())["warnings"] == [
            "replication: the server reports rpl_semi_sync_master_wait_point = AFTER_COMMIT"
        ]
        primary.sql(*probe(primary.url())["fixes"])
        assert probe(primary.url())["warnings"] == []

        # These need a private server too.
        for setting in ("sql_mode = ''", "innodb_flush_log_at_trx_commit = 2", "innodb_lock_wait_timeout = 100000"):
            primary.sql(f"SET GLOBAL {setting}")
            (fix,) = probe(primary.url())["fixes"]
            primary.sql(fix)
            assert probe(primary.url())["fixes"] == []


@pytest.fixture
def galera():
    provider = os.environ.get("INBOXGEN_TEST_GALERA_PROVIDER") or pytest.skip(NO_GALERA)
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    with ExitStack() as stack:
        nodes = [stack.enter_context(MariaDB()) for _ in addresses]
        for index, (node, address) in enumerate(zip(nodes, addresses, strict=True)):
            settings = f"gmcast.listen_addr=tcp://{address};ist.recv_addr=127.0.0.1:{free_port()};gcache.size=8M"
            node.create()
            node.start(
                "--wsrep-on",
                "--binlog-format=ROW",
                "--innodb-autoinc-lock-mode=2",
                f"--wsrep-provider={provider}",
                f"--wsrep-provider-options={settings}",
                f"--wsrep-cluster-address=gcomm://{','.join(addresses[:index])}",
                f"--wsrep-node-address={address}",
                f"--wsrep-sst-receive-address=127.0.0.1:{free_port()}",
            )
        wait_until(lambda: all(status(node, "wsrep_local_state_comment") == "Synced" for node in nodes))
        create_tables(nodes[0])
        wait_until(lambda: all("effects" in node.sql("SHOW TABLES") for node in nodes))
        yield nodes


def test_galera_applies_raced_messages_once_and_reports_a_lost_quorum(galera, workload, probe):
    report = probe(galera[0].url(), "--live")
    assert (report["code"], report["warnings"]) == (0, ["galera: the server reports wsrep_on = ON"])

    names = sorted(f"{consumer} {number}" for consumer in CONSUMERS for number in range(50))
    factories = [workload.sessions(node.url()) for node in galera]

    def deliver_until_acknowledged(sessions, name):
        wait_until(lambda: workload.try_delivery(sessions, name))

    with ThreadPoolExecutor(len(galera)) as pool:
        for name in names:
            list(pool.map(deliver_until_acknowledged, factories, [name] * len(galera)))
    for node in galera:
        assert sorted(effects(node) + workload.calls) == names

    for node in galera[1:]:
        node.crash()
    with pytest.raises(exc.DBAPIError) as raised:
        workload.deliver(factories[0], "plain without a quorum")
    assert workload.package.classify(raised.value).name == "TRANSIENT"
