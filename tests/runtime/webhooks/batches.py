"""A webhook endpoint with dead letters, on any database, whose handler fails on request."""

import json
from collections import Counter
from datetime import UTC, datetime, timedelta

from sqlalchemy import select, update
from sqlalchemy.orm import Session

from tests.runtime.dead_letters.harness import ASYNC_DRIVERS, Harness
from tests.runtime.decoding.support import Package
from tests.support import shop
from tests.support.generated import generated

BASE = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
broker: {kind: webhook, client: fastapi}
dead_letters: {max_failures: 3}
retention: 60d
consumers: [credit]
"""
EACH = BASE + "key: {message_id: string(100)}\nproducer: {each: body, key: {message_id: body.id}}\n"
SPECS = {
    "each": EACH,
    "own": EACH + "decoder: own\napi: async\n",
    "cloudevents": BASE + "producer: cloudevents\n",
    "pubsub": BASE + "producer: pubsub\n",
    "stripe": BASE + "producer: stripe\n",
}


class Crash(BaseException):
    """Ends a request without giving it a chance to write anything else."""


class Server:
    """Its handler raises `errors[id]` for a message, or else applies it."""

    def __init__(self, spec, engine, call):
        self.package = Package(spec)
        self.engine = engine
        self.errors = {}
        self.calls = []
        self._call = call
        self._is_cloudevents = "cloudevents" in spec
        self._url = engine.url.set(drivername=ASYNC_DRIVERS[engine.name]) if "async" in spec else None
        self._harness = Harness(generated(spec), engine, self._url)
        self._harness.set_handler("credit", self._apply)

    def _apply(self, session, message):
        self.calls.append(message["id"])
        if message["id"] in self.errors:
            raise self.errors[message["id"]]
        session.execute(shop.credit(message["id"]))

    def post(self, content, **headers):
        """Send a request, and return the status."""
        request = self.package.core("webhooks.requests").Request.of(
            "credit", "POST", headers.items(), json.dumps(content).encode()
        )

        def receive(sessions):
            return self.package.transport._new_endpoint(sessions).receive(request)

        return self._harness.call(receive).status

    def post_batch(self, *ids, text="", **headers):
        """Send an item for each id. None stands for an item without a key."""
        items = [{"id": id, "text": text} for id in ids]
        if self._is_cloudevents:
            items = [{"specversion": "1.0", "id": item["id"], "source": "s", "data": item} for item in items]
            headers["content-type"] = "application/cloudevents-batch+json"
        return self.post(items, **headers)

    def command(self, line):
        return self._call(self._harness.package, self._url or self.engine.url, *line.split())

    def listed(self):
        """Return the id, reason and count of each listed row. A row without a key has the id ""."""
        found = []
        for row in self.command("dead-letters list --json").data:
            key = json.loads(row["message_key"] or "{}")
            found.append((key.get("message_id", key.get("event_id", "")), row["reason"], row["attempts"]))
        return sorted(found)

    def age(self, days):
        """Make every marker and dead letter this old."""
        then = datetime.now(UTC) - timedelta(days=days)
        with self.engine.begin() as connection:
            connection.execute(update(self.package.models.DeadLetter).values(first_at=then))
            connection.execute(update(self.package.models.Marker).values(received_at=then, processed_at=then))

    @property
    def rows(self):
        with Session(self.engine) as session:
            return list(session.scalars(select(self.package.models.DeadLetter)))

    @property
    def effects(self):
        with self.engine.connect() as connection:
            return Counter(connection.scalars(select(shop.credits.c.message)))


def push(attempt):
    """Return a Pub/Sub push. The data is {"id": "a"}."""
    return {"deliveryAttempt": attempt, "message": {"messageId": "a", "data": "eyJpZCI6ICJhIn0="}}


def stripe_event(pending):
    return {"id": "a", "type": "paid", "pending_webhooks": pending, "data": {"object": {"id": "a"}}}
