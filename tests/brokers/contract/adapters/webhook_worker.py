"""A webhook's worker, whose broker is the dead-letter table that a route on a real HTTP server fills."""

from contextlib import closing, contextmanager, suppress
from typing import ClassVar

import pytest

from tests.brokers.contract.adapter import Adapter, Feature
from tests.brokers.contract.adapters.webhook import SERVER_MODULE, AsyncFastAPI, Flask, Provider
from tests.brokers.transport.workers import wait_until

LEASE_SECONDS = 1
REJECT_DELETES = """
CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE insufficient_privilege; END';
CREATE TRIGGER reject BEFORE DELETE ON orders_dead_letters FOR EACH ROW EXECUTE FUNCTION reject()
"""


class StoredRequests(Provider):
    """A provider that sends each event once, and the route that stores it."""

    @contextmanager
    def attached(self, service):
        self._service = service
        database_url = service.engine.url.render_as_string(hide_password=False)
        route = service.spawn(SERVER_MODULE, [str(self.port), database_url], service.package, "route")
        try:
            yield
        finally:
            route.save_coverage()
            route.kill()
            print(f"--- route ---\n{route.log()[-4000:]}")

    def publish(self, message):
        def is_stored():
            with suppress(ConnectionRefusedError):  # the server is starting
                assert self.post(message) == 204
                return True
            return False

        wait_until(is_stored, "the route to start")

    def is_settled(self):
        return not self.requests()

    def requests(self):
        """Return the reason and the number of leases of each stored request, in the order of arrival."""
        is_request = "substring(identity for 8) = 'request:'"
        return self._service.query(f"SELECT reason, attempts FROM orders_dead_letters WHERE {is_request} ORDER BY id")

    @contextmanager
    def rejecting_settlement(self):
        with self._service.engine.begin() as connection:
            connection.exec_driver_sql(REJECT_DELETES)
        yield
        with self._service.engine.begin() as connection:
            connection.exec_driver_sql("DROP FUNCTION reject CASCADE")


class SyncWorker(Adapter):
    name = "webhook-worker"
    broker: ClassVar = {**Flask.broker, "worker": True}
    spec: ClassVar = {**Flask.spec, "broker": broker}  # without `max_deliveries`, which a worker rejects
    unsupported: ClassVar = {
        Feature.NULL_BODY: Flask.unsupported[Feature.NULL_BODY],
        Feature.BINARY_HEADERS: Flask.unsupported[Feature.BINARY_HEADERS],
        Feature.INTEGER_HEADERS: Flask.unsupported[Feature.INTEGER_HEADERS],
        Feature.REPEATED_HEADERS: Flask.unsupported[Feature.REPEATED_HEADERS],
        Feature.BROKER_DEAD_LETTERS: "the worker requires the dead-letter table",
        Feature.REJECTED_DEAD_LETTER: "the worker requires the dead-letter table",
        Feature.BROKER_CONNECTION: "the worker connects only to the database",
        Feature.ORDERING: "later requests are taken while an earlier one awaits a retry",
        Feature.IN_FLIGHT_LIMIT: "a request that awaits a retry is not in flight",
        Feature.SHARED_STREAM: "each service has its own endpoint",
        Feature.PRIVILEGES: "there is no broker to grant permissions",
    }
    constants: ClassVar = {
        "_core/deliveries/rules.MAX_REQUEST_DELAY_SECONDS": 0.1,
        "_core/webhooks/queue/table.LEASE_SECONDS": LEASE_SECONDS,
    }
    preload = Flask.preload
    lock_seconds = LEASE_SECONDS

    def source(self, server):
        return closing(StoredRequests(pytest.importorskip(SERVER_MODULE)))

    def command(self, launch):
        arguments = ["run", launch.consumer, "--url", launch.database_url, "--health-file", str(launch.health_file)]
        return f"{launch.package}.__main__", [*arguments, "--concurrency", str(launch.concurrency), *launch.options]


class AsyncWorker(SyncWorker):
    name = "webhook-worker-async"
    api = "async"
    broker: ClassVar = {**AsyncFastAPI.broker, "worker": True}
    spec: ClassVar = {**AsyncFastAPI.spec, "broker": broker}
    unsupported: ClassVar = {
        feature: reason for feature, reason in SyncWorker.unsupported.items() if feature is not Feature.REPEATED_HEADERS
    }
    preload = AsyncFastAPI.preload


ADAPTERS = [SyncWorker(), AsyncWorker()]
