"""A webhook endpoint that only stores requests, and its worker, both in this process."""

import asyncio
import threading
from datetime import UTC, datetime, timedelta
from functools import partial
from time import monotonic

from sqlalchemy import select, update

from tests.runtime.webhooks import batches
from tests.runtime.webhooks.batches import Server


def with_worker(spec):
    return spec.replace("client: fastapi}", "client: fastapi, worker: true}")


SPECS = {name: with_worker(spec) for name, spec in batches.SPECS.items()}
GITHUB = with_worker(batches.BASE) + "producer: github\n"


class QueuedServer(Server):
    def __init__(self, spec, engine, call):
        super().__init__(spec, engine, call)
        self.queue = self.package.dead_letters.REQUESTS
        self.identities = self.package.core("dead_letters.request_identities")

    def push(self, id):
        """Send a GitHub event, and return the status."""
        return self.post({"id": id}, **{"x-github-delivery": id, "x-github-event": "push"})

    @property
    def requests(self):
        return [row for row in self.rows if self.identities.is_request(row.identity)]

    @property
    def letters(self):
        return [row for row in self.rows if not self.identities.is_request(row.identity)]

    def pass_time(self, **duration):
        """Make every request due this much earlier."""
        model = self.package.models.DeadLetter
        with self.engine.begin() as connection:
            for identity in filter(self.identities.is_request, connection.scalars(select(model.identity)).all()):
                moved = self.identities.rescheduled(identity, self.identities.due_at(identity) - timedelta(**duration))
                connection.execute(update(model).where(model.identity == identity).values(identity=moved))

    def take(self, limit=10):
        """Lease requests, as a worker does that is then killed."""
        with self.engine.begin() as connection:
            return self.queue.take(connection, "credit", limit)

    def work(self, concurrency=1):
        """Run the worker until it has attempted each request that is due now."""
        now = datetime.now(UTC)
        held = {row.identity for row in self.requests if self.identities.due_at(row.identity) > now}
        deadline = monotonic() + 60

        def is_done():
            assert monotonic() < deadline
            return not any(
                self.identities.due_at(row.identity) <= now or (row.reason == "at work" and row.identity not in held)
                for row in self.requests
            )

        def serve(sessions, stop):
            dispatcher = self.package.deliveries.DISPATCHER
            return self.package.worker.serve(
                "",
                [("credit", "requests")] * concurrency,
                partial(dispatcher.handle_all, sessions),
                stop,
                30,
                sessions=sessions,
                has_recorded_end=partial(dispatcher.has_recorded_end, sessions),
            )

        def run(sessions):
            stop = threading.Event()
            for _ in serve(sessions, stop):
                if is_done():
                    stop.set()

        async def run_async(sessions):
            stop = asyncio.Event()
            async for _ in serve(sessions, stop):
                if await asyncio.to_thread(is_done):
                    stop.set()

        self._harness.call(run_async if self._url else run)


def redeploy(server, spec, kind=QueuedServer):
    return kind(spec, server.engine, server._call)


def ids_of(messages):
    return [message.delivery.headers["x-github-delivery"] for message in messages]
