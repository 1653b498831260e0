"""An operator's verdict on an external effect applies only to an attempt that ended before the command began."""

import time
from dataclasses import replace

import pytest
import sqlalchemy as sa

from inboxgen.runtime.support.queries import ago
from tests.runtime.dead_letters.harness import fail
from tests.support.outcomes import outcome_name


@pytest.fixture
def command(harness, call):
    return lambda *arguments: call(harness.package, harness.async_url or harness.engine.url, *arguments)


def park(harness):
    """Leave the message parked and dead-lettered, and return the dead letter's id."""
    while harness.deliver("mail", fail) != "dead":
        pass
    return str(harness.letters[-1].id)


def change_claim(harness, **values):
    with harness.engine.begin() as connection:
        connection.execute(sa.update(harness.package.Marker).filter_by(message_id=harness.id).values(values))


def test_replay_does_not_release_the_attempt_of_another_operator(harness, command):
    other_message = replace(harness, id=harness.id[::-1])
    ids = [park(other_message), park(harness)]
    sent = []

    def send(message, claim):
        sent.append(claim.attempt)
        # While this command is busy with its first dead letter, another one retries the second.
        time.sleep(0.01)  # SQLite's clock has a resolution of one millisecond.
        dialect = harness.engine.dialect.name
        change_claim(harness, attempt=2, leased_until=ago(dialect, 0))

    harness.set_handler("mail", send)
    result = command("dead-letters", "replay", *ids, "--not-done")
    assert sent == [2]
    assert result.code == 1
    assert f"{ids[1]}: still parked, because an attempt ended after this command began" in result.out
    # The operator has now had the chance to see that attempt.
    assert command("dead-letters", "replay", ids[1], "--not-done").code == 0
    assert sent == [2, 3]


def test_replay_does_not_release_its_own_attempt(harness, command):
    first_id = park(harness)
    harness.body += b" "  # Another body gets another dead letter, with the same claim.
    ids = [first_id, park(harness)]
    assert len(set(ids)) == 2
    sent = []

    def send(message, claim):
        sent.append(claim.attempt)
        time.sleep(0.01)
        raise TimeoutError("sent, but the reply was lost")

    harness.set_handler("mail", send)
    assert command("dead-letters", "replay", *ids, "--not-done").code == 1
    assert sent == [2]
    assert len(harness.letters) == 2


@pytest.mark.parametrize("arguments", [["release"], ["release", "--done"]])
def test_release_leaves_an_attempt_that_ends_while_it_runs(harness, command, arguments):
    park(harness)
    ended = []

    def end_another_attempt(connection, cursor, statement, *_):
        if statement.startswith("UPDATE") and not ended:
            ended.append(True)
            time.sleep(0.01)
            change_claim(harness, attempt=2, leased_until=ago(connection.dialect.name, 0))

    sa.event.listen(sa.Engine, "before_cursor_execute", end_another_attempt)
    try:
        result = command(*arguments, harness.id, "--reason", "checked")
    finally:
        sa.event.remove(sa.Engine, "before_cursor_execute", end_another_attempt)
    assert (result.code, ended) == (1, [True])
    assert "Nothing was changed" in result.out
    assert outcome_name(harness.package, lambda: harness.consume("mail", None)) == "PARKED"
