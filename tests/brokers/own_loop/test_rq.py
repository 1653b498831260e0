"""The guide's rows for RQ, on Redis."""

import time
from contextlib import contextmanager

import pytest

from tests.brokers.own_loop.harness import AFTER_THE_FAILURE, event
from tests.brokers.own_loop.table_rows import SETTINGS, Row, redis_keys, task_workers

pytest.importorskip("rq")

ROW = Row(SETTINGS, "RQ")
RETRY, SCHEDULER = ROW.code
DAY = 24 * 3600

TASKS = """
from redis import Redis
from rq import Queue, Retry

queue = Queue(SOURCE, connection=Redis.from_url(URL))

def send(event):
    queue.enqueue("tasks.process", event, {options})
"""
# This is the `rq` command. RQ forks for each job, and would import these libraries each time.
COMMAND_LINE = "import psycopg, sqlalchemy.dialects.postgresql, sqlalchemy.orm, rq.cli; rq.cli.main()"
# RQ still needs a minute to notice a killed worker.
SHORT_WAITS = ["--job-monitoring-interval=1", "--maintenance-interval=1", "--worker-ttl=16"]

# The first job dies between its claim and its payment.
WORKER_THAT_QUERIES = """
import signal
from pathlib import Path

import sqlalchemy
from rq import Worker

from payments import sessions

def die_once(connection, cursor, statement, *others):
    if "INTO payment" in statement and not Path("died").exists():
        Path("died").touch()
        os.write(1, b"killing the job\\n")
        os.kill(os.getpid(), signal.SIGKILL)

if __name__ == "__main__":
    engine = sessions.kw["bind"]
    sqlalchemy.inspect(engine).has_table("payment")  # as `create_all()` does
    sqlalchemy.event.listen(engine, "before_cursor_execute", die_once)
    Worker([queue], connection=queue.connection).work(with_scheduler=True)
"""


@contextmanager
def rq_workers(own_loop, options, script=""):
    with redis_keys() as keys, task_workers(own_loop, keys, TASKS.format(options=options) + script) as workers:
        yield workers


def start(workers, *options):
    keys = workers.broker
    workers.start(arguments=["-c", COMMAND_LINE, "worker", keys.name, "--url", keys.settings["BROKER_URL"], *options])


def wait_for_job(workers, registry):
    """Return the time at which the only job in a registry is due or expires."""
    keys = workers.broker
    key = f"{keys.name}:{registry}:{keys.name}"
    ((_, score),) = workers.wait(lambda: keys.client.zrange(key, 0, -1, withscores=True), f"a {registry} job")
    return score


def test_the_rows_settings_survive_a_failure_and_a_kill(own_loop):
    with rq_workers(own_loop, RETRY) as workers:
        start(workers, SCHEDULER, *SHORT_WAITS)
        workers.survive_failures(1)
        workers.kill_before_commit()
        start(workers, SCHEDULER, *SHORT_WAITS)
        workers.expect_recovery()


def test_by_default_a_failed_job_is_left_in_the_registry(own_loop):
    assert ROW.otherwise == "Left in `FailedJobRegistry` for a year"
    with rq_workers(own_loop, "") as workers:
        start(workers, SCHEDULER)
        workers.fail(1)
        assert round((wait_for_job(workers, "failed") - time.time()) / DAY) == 365
        workers.process_another()
        assert workers.payments() == {AFTER_THE_FAILURE: 1}


def test_without_the_scheduler_a_retry_does_not_run(own_loop):
    with rq_workers(own_loop, RETRY) as workers:
        start(workers, *SHORT_WAITS)
        workers.fail(1)
        due = wait_for_job(workers, "scheduled")
        workers.wait(lambda: time.time() > due + 2, "the retry to be overdue")
        workers.process_another()
        assert wait_for_job(workers, "scheduled") == due
        assert workers.payments() == {AFTER_THE_FAILURE: 1}


def test_a_worker_that_queries_before_it_forks_loses_no_killed_job(own_loop):
    """On a shared connection, the retry would meet the killed job's open transaction."""
    with rq_workers(own_loop, RETRY, WORKER_THAT_QUERIES) as workers:
        workers.start()
        workers.broker.publish(event(1))
        wait_for_job(workers, "finished")
        assert "killing the job" in workers.log()
        assert workers.database.execute("SELECT event_id FROM inbox").fetchall() == [("event-1",)]
        assert workers.payments() == {1: 1}
