"""Applications with `transaction: caller` race with each other. Each acknowledges only after its own commit."""

from collections import Counter

import pytest
from sqlalchemy.exc import SQLAlchemyError
from sqlalchemy.orm import Session

from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.tables import EFFECTS, empty_tables
from tests.support.generated import generated

SPEC = """
inbox: shop
dialects: [postgresql, mysql, sqlite]
transaction: caller
key: {message_id: string(40)}
consumers: [credit]
"""


class BlockFailed(Exception):
    pass


class Application:
    """The state of one schedule. Creating it empties the tables."""

    def __init__(self, database):
        self.engine = database.engine
        self.package = generated(SPEC)
        self.markers = self.package.Marker.__table__
        self.published = set()
        self.unacknowledged = []
        empty_tables(database, self.package)

    def worker(self, ids, failing_id):
        """Publish messages, and return the work of an actor that handles them in one transaction."""
        self.published.update(ids)
        self.unacknowledged += ids
        return lambda actor: self._consume(actor.engine, ids, failing_id)

    def check(self):
        """Redeliver, and assert the invariants."""
        for id in list(self.unacknowledged):
            self._consume(self.engine, [id])
        assert not self.unacknowledged, f"never acknowledged: {self.unacknowledged}"
        with self.engine.connect() as connection:
            effects = connection.execute(EFFECTS.select()).all()
            marked = Counter(row.message_id for row in connection.execute(self.markers.select()))
        assert all(row.cents for row in effects), f"a failed block was committed: {effects}"
        applied = Counter(row.payment for row in effects)
        assert applied == Counter(self.published), f"not applied exactly once: {applied}"
        assert marked == applied, f"the markers differ from the effects: {marked}"

    def _consume(self, engine, ids, failing_id=None):
        try:
            with Session(engine) as session:
                handled = [id for id in ids if self._run_block(session, id, fails=id == failing_id)]
                session.commit()
        except SQLAlchemyError as error:
            # A race is not the message's fault, so it must never be a reason to dead-letter it.
            if self.package.classify(error) is not self.package.Verdict.TRANSIENT:
                raise
            return
        for id in handled:
            self.unacknowledged.remove(id)

    def _run_block(self, session, id, fails):
        """Return whether the block succeeded. The transaction continues either way."""
        try:
            with self.package.deduplicate_credit(session, self.package.MessageKey(message_id=id)) as is_new:
                if is_new:
                    session.execute(EFFECTS.insert().values(payment=id, cents=0 if fails else 1))
                    if fails:
                        raise BlockFailed
        except BlockFailed:
            return False
        return True


def transactions(*batches, first_fails_for=None):
    def scenario(database):
        application = Application(database)
        actors = {
            f"worker {number}": application.worker(ids, first_fails_for if number == 1 else None)
            for number, ids in enumerate(batches, start=1)
        }
        return Race(actors, application.check)

    return scenario


SCENARIOS = {
    "copies": transactions(["a"], ["a"]),
    "copies, one fails": transactions(["a"], ["a"], first_fails_for="a"),
    "opposite orders": transactions(["a", "b"], ["b", "a"]),
    "a failure after earlier work": transactions(["a", "b"], ["b", "a"], first_fails_for="b"),
}


@pytest.mark.parametrize("name", SCENARIOS)
def test_transactions(explore, name):
    explore(SCENARIOS[name])
