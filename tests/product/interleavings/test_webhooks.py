"""Requests to a webhook endpoint race with each other. The provider resends whatever got no 2xx response."""

import json
from collections import Counter
from importlib import import_module
from threading import local

import pytest
from sqlalchemy.orm import sessionmaker

from tests.product.interleavings.changes import NO_PAUSE
from tests.product.interleavings.conftest import on_main_levels
from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.tables import EFFECTS, empty_tables
from tests.runtime.webhooks.batches import EACH
from tests.support.generated import generated

MAX_RESENDS = 5
POISON = "poison"  # the handler always fails for this event


class Provider:
    """The state of one schedule. Creating it empties the tables."""

    def __init__(self, database):
        self.engine = database.engine
        self.package = generated(EACH, changes=(NO_PAUSE,))
        self.markers = self.package.models.Marker.__table__
        self.letters = self.package.models.DeadLetter.__table__
        self.sent = set()
        self.unaccepted = []
        self._current = local()
        empty_tables(database, self.package)
        self._module("handlers.credit").handle = self._handle

    def request(self, ids, failing_id):
        """Return the work of a server that receives these events in one request."""
        self.sent.update(ids)
        self.unaccepted.append(ids)

        def work(actor):
            self._current.failing_id = failing_id
            self._post(actor.engine, ids)

        return work

    def check(self):
        """Resend, and assert the invariants."""
        # A serialization failure or a deadlock is stored too, but as a retry, which does not use up `max_failures`.
        counted = {row.error_class for row in self._read(self.letters) if row.error_class and not row.retries}
        foreign = [name for name in counted if not name.endswith("RuntimeError")]
        assert not foreign, f"counted an error that the handler did not raise: {foreign}"
        for _ in range(MAX_RESENDS):
            for ids in list(self.unaccepted):
                self._post(self.engine, ids)
        assert not self.unaccepted, f"never accepted: {self.unaccepted}"

        healthy = Counter(self.sent - {POISON})
        applied = Counter(row.payment for row in self._read(EFFECTS))
        assert applied == healthy, f"not applied exactly once: {applied}"
        marked = Counter(row.message_id for row in self._read(self.markers))
        assert marked == applied, f"the markers differ from the effects: {marked}"
        letters = [row for row in self._read(self.letters) if row.message_key]
        stored = {(json.loads(row.message_key)["message_id"], row.state) for row in letters}
        assert stored == {(id, "dead") for id in self.sent & {POISON}}, f"wrong dead letters: {stored}"

    def _post(self, engine, ids):
        body = json.dumps([{"id": id} for id in ids]).encode()
        request = self._module("_core.webhooks.requests").Request.of("credit", "POST", (), body)
        status = self._module("transport")._new_endpoint(sessionmaker(engine)).receive(request).status
        assert status in (204, 503)
        if status == 204:
            self.unaccepted.remove(ids)

    def _handle(self, session, event):
        session.execute(EFFECTS.insert().values(payment=event["id"]))
        if event["id"] in (POISON, getattr(self._current, "failing_id", None)):
            raise RuntimeError("the handler failed")

    def _module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def _read(self, table):
        with self.engine.connect() as connection:
            return connection.execute(table.select()).all()


def requests(*batches, first_fails_for=None):
    def scenario(database):
        provider = Provider(database)
        actors = {
            f"server {number}": provider.request(ids, first_fails_for if number == 1 else None)
            for number, ids in enumerate(batches, start=1)
        }
        return Race(actors, provider.check)

    return scenario


SCENARIOS = {
    "copies": requests(["a"], ["a"]),
    "copies, one fails": requests(["a"], ["a"], first_fails_for="a"),
    "copies, all fail": requests([POISON], [POISON]),
    "a batch fails for a copied event": requests(["a", "b"], ["b"], first_fails_for="b"),
}


@pytest.mark.parametrize("name", SCENARIOS)
def test_requests(explore, name):
    explore(SCENARIOS[name])


@pytest.mark.parametrize("first_fails_for", [None, "b"], ids=["succeeds", "fails"])
@on_main_levels
def test_sample_of_batches_in_opposite_orders(sample, first_fails_for):
    sample(requests(["a", "b"], ["b", "a"], first_fails_for=first_fails_for))
