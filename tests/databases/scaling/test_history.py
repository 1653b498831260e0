"""A series of revisions on a partitioned or distributed inbox, applied by Alembic and as SQL files."""

import subprocess

import pytest

from tests.databases.scaling.citus import sql
from tests.databases.scaling.service import DISTRIBUTE, KEY, PARTITION, WITH_REGION, add_markers, count, spec
from tests.support.forks import alembic
from tests.support.repositories import Repository
from tests.support.stop_reason import stop_reason
from tests.support.tree_copies import copy_generated

FEWER_OPTIONS = "consumers: [credit]\nbroker: {kind: none}\nretention: 30d\n"
DEAD_LETTER = """
INSERT INTO orders_dead_letters
    (consumer, message_key, state, reason, attempts, first_at, last_at, identity, headers, body)
VALUES ('credit', '{"message_id":"m1"}', 'dead', 'failed', 1, now(), now(), 'i', '{}', '')"""


class History:
    """Generates revisions and applies them one at a time. `up` and `down` return the error output."""

    def __init__(self, root, url, is_online):
        self.repository = Repository(root)
        self.url = url
        self.is_online = is_online
        self.applied = 0
        self._runs = []

    def new(self, text, *arguments):
        self._runs.append((text, *arguments))
        copy_generated(self.repository.root, *self._runs)

    def up(self):
        return self._move(1)

    def down(self):
        return self._move(-1)

    def _move(self, step):
        error = self._run_alembic(step) if self.is_online else self._run_file(step)
        if not error:
            self.applied += step
        return error

    def _run_alembic(self, step):
        url = self.url.render_as_string(hide_password=False)
        status, output = alembic(self.repository.root, url, "upgrade +1" if step > 0 else "downgrade -1")
        return stop_reason(output) if status else ""

    def _run_file(self, step):
        files = self.repository.root.glob(f"golden/orders/postgresql/**/{self.applied + (step > 0):04}_*.sql")
        (path,) = (path for path in files if path.name.endswith(".down.sql") == (step < 0))
        url = self.url.set(drivername="postgresql").render_as_string(hide_password=False)
        command = ["psql", "--no-psqlrc", "-v", "ON_ERROR_STOP=1", "-f", path, url]
        completed = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        return completed.stderr if completed.returncode else ""


@pytest.fixture(params=[PARTITION, DISTRIBUTE, ""], ids=["partition", "citus", "citus-local"])
def layout(request):
    return request.param


@pytest.fixture(params=[True, False], ids=["online", "files"])
def history(request, url, layout, tmp_path):
    history = History(tmp_path, url, request.param)
    history.new(spec(layout), "--init-alembic")
    assert history.up() == ""
    if not layout:
        for table in ("inbox", "orders_versions", "orders_dead_letters"):
            sql(url, f"SELECT citus_add_local_table_to_metadata('{table}')")
    return history


def set_age(url, age):
    sql(url, f"UPDATE inbox SET received_at = now() - interval '{age}', processed_at = now() - interval '{age}'")


def test_adding_a_key_column(history, url, layout):
    add_markers(url, 10)
    history.new(spec(layout, WITH_REGION))
    history.new(spec(layout, WITH_REGION), "--settled")
    sql(url, "UPDATE inbox SET state = 'in progress' WHERE tenant = 't1'")
    assert "open claims without a stored idempotency key" in history.up()
    sql(url, "UPDATE inbox SET state = 'done'")
    assert history.up() == ""
    assert "backfilled markers" in history.up()
    set_age(url, "40 days")
    assert history.up() == ""

    columns = "tenant, message_id, region, consumer, received_at"
    sql(url, f"INSERT INTO inbox ({columns}) VALUES ('t1', 'm1', 'us', 'credit', now())")
    assert "several markers with the same tenant, message_id, consumer" in history.down()
    sql(url, "DELETE FROM inbox WHERE region = 'us'")
    assert [history.down(), history.down()] == ["", ""]
    assert count(url, "inbox") == 10

    set_age(url, "1 day")
    assert "holds markers within the retention period" in history.down()
    set_age(url, "40 days")
    sql(url, DEAD_LETTER)
    assert "holds unprocessed messages" in history.down()
    sql(url, "DELETE FROM orders_dead_letters")
    assert history.down() == ""
    assert count(url, "pg_tables WHERE tablename ~ '^(inbox|orders_)'") == 0


def test_the_purge_script_keeps_the_former_key_of_a_dead_letter(history, url, layout):
    history.new(spec(layout, WITH_REGION))
    add_markers(url, 2, "40 days")
    assert history.up() == ""
    key = '{"tenant": "t1", "message_id": "m1", "region": "us"}'
    sql(url, DEAD_LETTER.replace('{"message_id":"m1"}', key))
    script = (history.repository.root / "golden/orders/postgresql/purge.sql").read_text()
    sql(url, script[script.index("DO $purge$") :])
    assert sql(url, "SELECT message_id FROM inbox") == [("m1",)]


def test_removing_a_key_column(history, url, layout):
    add_markers(url, 10)
    history.new(spec(layout, "tenant: string(40)"))
    history.new(spec(layout, "tenant: string(40)"), "--settled")
    for refusal in ("could match other markers without message_id", "a key that includes message_id"):
        sql(url, DEAD_LETTER)
        assert refusal in history.up()
        sql(url, "DELETE FROM orders_dead_letters")
        assert history.up() == ""
    assert [history.down(), history.down()] == ["", ""]
    assert count(url, "inbox") == 10


def test_removing_dead_letters_and_claims(history, url, layout):
    add_markers(url, 10)
    history.new(spec(layout, KEY, FEWER_OPTIONS))
    history.new(spec(layout, KEY, FEWER_OPTIONS), "--settled")
    sql(url, "UPDATE inbox SET state = 'in progress' WHERE tenant = 't1'")
    sql(url, DEAD_LETTER)
    assert "incomplete claims" in history.up()
    sql(url, "UPDATE inbox SET state = 'done'")
    assert "holds unprocessed messages" in history.up()
    sql(url, "DELETE FROM orders_dead_letters")
    assert history.up() == ""
    assert count(url, "pg_tables WHERE tablename IN ('orders_dead_letters', 'orders_versions')") == 0
    assert history.down() == ""
    assert (count(url, "inbox WHERE state = 'done'"), count(url, "orders_dead_letters")) == (10, 0)


def test_copying_the_table(history, url, layout):
    add_markers(url, 10)
    history.new(spec("" if layout else DISTRIBUTE))
    for step in (history.up, history.down):
        sql(url, "CREATE INDEX by_time ON inbox (received_at)")
        assert "would lose index by_time." in step()
        sql(url, "DROP INDEX by_time")
        assert step() == ""
        assert count(url, "inbox") == 10
