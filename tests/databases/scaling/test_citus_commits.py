"""How a delivery commits on Citus, and that it stays atomic while nodes crash and shards move."""

import os
import shlex
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import event
from sqlalchemy.exc import DBAPIError

from tests.databases.scaling.citus import sql, workers
from tests.databases.scaling.service import DISTRIBUTE, count, create, spec

MESSAGES = 5000
# A command that stops the node at {host} and {port} without a clean shutdown, and starts it again.
CRASH_COMMAND = os.environ.get("INBOXGEN_TEST_CITUS_CRASH", "")
MOVE_SHARD = """
SELECT citus_move_shard_placement(shardid, source.nodename, source.nodeport, target.nodename, target.nodeport,
    'block_writes')
FROM (SELECT * FROM pg_dist_shard_placement WHERE shardid = get_shard_id_for_distribution_column('inbox', 't1')) source,
LATERAL (
    SELECT * FROM pg_dist_node WHERE groupid > 0 AND (nodename, nodeport) <> (source.nodename, source.nodeport) LIMIT 1
) AS target"""


@pytest.mark.parametrize(("table", "is_two_phase"), [(DISTRIBUTE, False), ("distribute: {by: message_id}", True)])
def test_only_a_colocated_inbox_avoids_two_phase_commit(citus_url, connect, table, is_two_phase):
    create(citus_url, spec(table))
    service = connect(citus_url.update_query_dict({"options": "-c citus.log_remote_commands=on"}), table)
    notices = []

    @event.listens_for(service.engine, "connect")
    def listen(connection, _record):
        connection.add_notice_handler(lambda notice: notices.append(notice.message_primary))

    assert {service.deliver("credit", number) for number in range(100)} == {"PROCESSED"}
    prepares = sum("PREPARE TRANSACTION" in notice for notice in notices)
    print(f"{table}: {prepares} PREPAREs and {len(notices)} remote commands for 100 messages")
    assert sum("COMMIT" in notice for notice in notices) >= 100
    assert bool(prepares) == is_two_phase


def test_crashes_and_a_shard_move(citus_url, connect):
    if not CRASH_COMMAND:
        pytest.skip("INBOXGEN_TEST_CITUS_CRASH is not set")
    create(citus_url, spec(DISTRIBUTE))
    service = connect(citus_url, DISTRIBUTE)
    first, second, *_ = workers(citus_url)
    victims = (citus_url, first, citus_url, second) * 2
    errors = []

    def deliver(number):
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            try:
                return service.deliver("ledger", number)
            except DBAPIError as error:
                errors.append(error)
            time.sleep(0.2)
        pytest.fail(f"message {number} was not acknowledged: {errors[-1:]}")

    with ThreadPoolExecutor(4) as pool:
        deliveries = [pool.submit(deliver, number // 2) for number in range(2 * MESSAGES)]
        step = len(deliveries) // (len(victims) + 2)
        deliveries[step].result()
        assert len(sql(citus_url, MOVE_SHARD)) == 1
        for number, node in enumerate(victims, 2):
            deliveries[number * step].result()
            subprocess.run(shlex.split(CRASH_COMMAND.format(host=node.host, port=node.port)), check=True, timeout=120)
    outcomes = Counter(delivery.result() for delivery in deliveries)
    print(f"{dict(outcomes)}, {len(errors)} errors, {len(victims)} crashes")
    assert outcomes.keys() == {"PROCESSED", "DUPLICATE"}
    assert count(citus_url, "inbox") == count(citus_url, "effects") == MESSAGES
    assert count(citus_url, "(SELECT DISTINCT message_id FROM effects) AS messages") == MESSAGES
    assert errors
    assert [error for error in errors if service.package.classify(error).name != "TRANSIENT"] == []
