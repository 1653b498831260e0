"""When two messages compete for a business key, the violation is a handler error and never a duplicate."""

from dataclasses import replace
from uuid import uuid4

from tests.runtime.consume.conftest import Race

# Values that a substring search would mistake for the inbox key in each database's error message.
SPOOFS = {
    "postgresql": "{} ix_inbox_message_id_consumer",
    "mariadb": "{}' for key 'ix_inbox_message_id_consumer'",
    "mysql": "{}' for key 'inbox.ix_inbox_message_id_consumer'",
    "sqlite": "{} UNIQUE constraint failed: inbox.message_id, inbox.consumer",
    "mssql": "{} ix_inbox_message_id_consumer",
}


def test_violation_is_raised(default_race: Race) -> None:
    order = SPOOFS[default_race.on].format(uuid4().hex)
    other_message = replace(default_race, message=uuid4().hex)
    winner, loser = default_race.instance_pool.take(2)
    winner.deliver(default_race.job(hold=True, order=order))
    winner.receive("holding")
    loser.deliver(other_message.job(order=order))
    loser.receive("claiming" if default_race.on == "sqlite" else "ordering")
    default_race.await_blocked([loser])
    assert not loser.has("ended")
    winner.resume()
    assert winner.end() == "PROCESSED"
    assert loser.end() == "IntegrityError CONFLICT"
    assert (other_message.credits, other_message.markers) == (0, 0)
    assert other_message.deliver(loser, order=order + "'") == "PROCESSED"
    assert (other_message.credits, other_message.markers) == (1, 1)
