"""Two events about a row that does not exist yet are both applied, as the guide says."""

from threading import Barrier

import pytest
from sqlalchemy import text

from tests.runtime.webhooks.queue.queued import GITHUB, QueuedServer


@pytest.mark.parametrize("on", ["postgresql"])
def test_the_second_insert_fails_and_its_retry_finds_the_row(start):
    server = start(GITHUB, QueuedServer)
    with server.engine.begin() as connection:
        connection.execute(text("CREATE TABLE repository (id INTEGER UNIQUE, pushes INTEGER)"))
    both_have_looked = Barrier(2)

    def handle(session, message):
        if not session.execute(text("UPDATE repository SET pushes = pushes + 1 WHERE id = 1")).rowcount:
            both_have_looked.wait(30)
            session.execute(text("INSERT INTO repository VALUES (1, 1)"))

    server._harness.set_handler("credit", handle)
    assert [server.push(id) for id in "ab"] == [204, 204]
    server.work(concurrency=2)
    server.pass_time(hours=1)
    server.work()
    with server.engine.connect() as connection:
        assert (connection.scalars(text("SELECT pushes FROM repository")).all(), server.rows) == ([2], [])
