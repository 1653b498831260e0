"""`run --relay` starts, fails, hangs and stops as one process, and its relay leaves the handlers' pool alone."""

import json
import os
import signal
from contextlib import ExitStack, closing
from uuid import uuid4

import pytest
import sqlalchemy as sa

pytest.importorskip("faststream.rabbit")
pytest.importorskip("confluent_kafka")
pytest.importorskip("pika")

from tests.brokers.chain.brokers import RabbitMQ
from tests.brokers.chain.combined_application import HANDLER, PUBLISHER, for_api
from tests.brokers.chain.packages import MESSAGES
from tests.brokers.chain.processes import PRELOAD
from tests.brokers.contract.packages import replace_module, set_constant
from tests.brokers.transport.rabbitmq import queue
from tests.brokers.transport.workers import ForkServer, wait_until
from tests.support.generated import generated, package_sources

RELAY_BACKENDS = """
FROM pg_stat_activity WHERE application_name = :name AND pid <> pg_backend_pid() AND query LIKE '%orders_outbox%'
"""


def spec_of(api, destination, **outbox):
    return json.dumps(
        {
            "inbox": "orders",
            "dialects": ["postgresql", "sqlite"],
            "api": api,
            "broker": {"kind": "rabbitmq", "client": RabbitMQ.clients[api]},
            "dead_letters": True,
            "messages": MESSAGES,
            "consumers": {"credit": {"handles": "Deposit"}},
            "outbox": {"publishes": {"Credited": {"to": destination}}, **outbox},
        }
    )


@pytest.fixture(scope="module", params=["sync", "async"])
def api(request):
    return request.param


@pytest.fixture(scope="module")
def broker():
    with ExitStack() as stack:
        yield RabbitMQ(stack)


@pytest.fixture(scope="module")
def package(api, broker):
    spec = spec_of(api, broker.destination)
    sources = package_sources(spec)
    changes = (
        replace_module(sources, "handlers/credit", for_api(HANDLER, api)),
        replace_module(sources, "publisher", for_api(PUBLISHER, api)),
        ("operations/run", "from ..transport import serve", "from ..publisher import serve"),
        set_constant(sources, "_core/worker/health.STALL_SECONDS", 1),
        set_constant(sources, f"_core/worker/command_{api}._RECONNECT_SECONDS", 0.1),
    )
    return generated(spec, changes=changes)


@pytest.fixture(scope="module")
def forks():
    with closing(ForkServer()) as server:
        yield server


class Service:
    """One process of `run`, with its own queue and tables."""

    def __init__(self, forks, package, broker, deposits, folder):
        self.forks, self.package, self.broker, self.deposits, self.folder = forks, package, broker, deposits, folder
        self.log, self.ready, self.alive = folder / "log", folder / "ready", folder / "alive"
        self.exit_code = None

    def use_database(self, url, driver):
        self.engine = sa.create_engine(url, poolclass=sa.NullPool)
        self.package.Marker.metadata.create_all(self.engine)
        self.url = url.set(drivername=driver).render_as_string(hide_password=False)

    def execute(self, statement):
        with self.engine.begin() as connection:
            result = connection.execute(sa.text(statement), {"name": self.deposits.name})
            return result.scalar() if result.returns_rows else None

    def start(self, *options):
        files = ["--health-file", str(self.ready), "--liveness-file", str(self.alive)]
        arguments = ["run", f"credit={self.deposits.name}", *files, *options]
        variables = {"DATABASE_URL": self.url, "BROKER_URL": self.broker.url, "FAULTS": str(self.folder)}
        variables["PGAPPNAME"] = self.deposits.name
        module = f"{self.package.__name__}.__main__"
        self.id = self.forks.start(module, arguments, self.log, variables=variables, preload=PRELOAD)

    def start_with_relay(self, *options):
        self.start("--relay", *options)
        self.wait_for(self.ready.exists)

    def has_exited(self):
        if self.exit_code is None:
            self.exit_code = self.forks.poll(self.id)
        return self.exit_code is not None

    def wait_for(self, condition):
        wait_until(lambda: self.has_exited() or condition(), "the service")
        assert not self.has_exited(), self.log.read_text()

    def wait_for_log(self, text):
        self.wait_for(lambda: self.log.exists() and text in self.log.read_text())

    def wait_for_exit(self):
        wait_until(self.has_exited, "the exit")
        assert "Traceback" not in self.log.read_text()
        return self.exit_code

    def stop(self):
        os.kill(self.id, signal.SIGTERM)
        return self.wait_for_exit()

    def switch_on(self, fault):
        (self.folder / fault).touch()

    def reach(self, fault):
        """Switch a fault on, and wait until the process next runs into it."""
        seen = self.folder / f"{fault}.seen"
        seen.unlink(missing_ok=True)
        self.switch_on(fault)
        self.wait_for(seen.exists)

    def touched_files(self, step):
        """Return the files that the process touches in a whole round of the loop that has this step."""
        self.reach(step)
        for file in (self.ready, self.alive):
            file.unlink(missing_ok=True)
        self.reach(step)
        self.reach(step)
        return [file for file in (self.ready, self.alive) if file.exists()]

    def deposit(self):
        account = str(uuid4())
        self.deposits.send(json.dumps({"account": account, "note": ""}).encode(), account)
        return account

    def round_trip(self):
        """Send a deposit, and return the note of its credit."""
        account = self.deposit()
        notes = []

        def has_arrived():
            notes.extend(json.loads(body)["note"] for _, body in self.broker.read_tap() if account.encode() in body)
            return notes

        self.wait_for(has_arrived)
        return notes[0]


@pytest.fixture
def service(forks, package, broker, postgresql_url, tmp_path):
    with queue(broker.url) as deposits:
        service = Service(forks, package, broker, deposits, tmp_path)
        service.use_database(postgresql_url, "postgresql+psycopg")
        yield service
        if not service.has_exited():
            os.kill(service.id, signal.SIGKILL)
            wait_until(service.has_exited, "the exit")


def test_another_kind_of_broker_has_no_flag():
    assert "relay" not in package_sources(spec_of("sync", "credits", broker="kafka"))["operations/run.py"].lower()


def test_without_the_flag_no_relay_starts(service):
    service.switch_on("no client")
    service.start("--p", "1", "--g", "20", "--c", "1", "--n")
    service.deposit()
    service.wait_for(lambda: service.execute("SELECT count(*) FROM orders_outbox"))
    assert service.stop() == 0
    assert service.execute("SELECT count(*) FROM orders_outbox") == 1


@pytest.mark.parametrize(
    ("fault", "code", "error"),
    [("no client", 2, "Run: pip install"), ("publisher cannot open", 3, "cannot start the relay: ValueError")],
)
def test_a_relay_that_cannot_start_ends_the_process(service, fault, code, error):
    service.switch_on(fault)
    service.start("--relay")
    assert service.wait_for_exit() == code
    assert error in service.log.read_text()
    assert not service.ready.exists()


def test_an_unusable_table_prints_the_grants(service):
    service.execute("DROP TABLE orders_outbox")
    service.start("--relay")
    assert service.wait_for_exit() == 3
    assert 'GRANT SELECT, UPDATE, DELETE ON "orders_outbox"' in service.log.read_text()


def test_the_table_check_obeys_startup_wait(service):
    with service.engine.begin() as migration:
        migration.execute(sa.text("LOCK TABLE orders_outbox"))
        service.start("--relay", "--startup-wait", "inf")
        terminate = f"SELECT pg_terminate_backend(pid) {RELAY_BACKENDS} AND wait_event_type = 'Lock'"
        service.wait_for(lambda: service.execute(terminate))
        service.wait_for_log("waiting for the database")
    service.round_trip()


@pytest.mark.parametrize("step", ["consumers report", "consumers reconnect"])
def test_a_hanging_relay_stops_both_files_and_a_failed_one_the_process(service, step):
    service.start_with_relay("--stall-timeout", "1800")
    service.reach(step)
    service.reach("relay hangs")
    service.wait_for(lambda: not service.touched_files(step))
    service.wait_for_log("relay: no progress for 1 seconds")
    service.switch_on("relay fails")
    (service.folder / "relay hangs").unlink()
    assert service.wait_for_exit() == 3
    assert "a setting is missing" in service.log.read_text()


def test_a_hanging_handler_stops_both_files_and_sigterm_ends_two_hanging_parts(service):
    service.start_with_relay("--stall-timeout", "1", "--grace", "0.1")
    service.switch_on("handler hangs")
    service.deposit()
    service.reach("handler hangs")
    service.wait_for(lambda: not service.touched_files("consumers report"))
    service.reach("relay hangs")
    assert service.stop() == 0


def test_the_relay_stops_while_a_handler_uses_its_grace(service):
    service.start_with_relay("--grace", "3600")
    service.switch_on("handler hangs")
    service.deposit()
    service.reach("handler hangs")
    os.kill(service.id, signal.SIGTERM)
    service.wait_for(lambda: not service.execute(f"SELECT count(*) {RELAY_BACKENDS}"))
    (service.folder / "handler hangs").unlink()
    assert service.wait_for_exit() == 0
    assert service.execute("SELECT count(*) FROM orders_outbox") == 1


def test_a_failure_of_the_consumers_ends_the_relay(service):
    service.start_with_relay()
    broken = service.folder / "broken"
    broken.symlink_to(service.folder / "missing" / "ready")
    broken.replace(service.ready)
    assert service.wait_for_exit() == 2
    assert "cannot write --health-file" in service.log.read_text()


def test_the_relay_reconnects_while_a_handler_holds_the_only_pooled_connection(service):
    service.start_with_relay("--sessions", f"{service.package.__name__}.publisher:SmallPool")
    assert service.round_trip() == "auto"
    service.wait_for_log("both listeners ran")
    service.switch_on("handler hangs")
    service.deposit()
    service.reach("handler hangs")
    service.wait_for(lambda: service.execute(f"SELECT pg_terminate_backend(pid) {RELAY_BACKENDS}"))
    service.wait_for_log("relay: outage")
    service.wait_for(lambda: service.execute(f"SELECT count(*) {RELAY_BACKENDS}"))
    (service.folder / "handler hangs").unlink()
    assert service.round_trip() == "auto"
    assert service.stop() == 0


def test_a_static_pool_on_a_sqlite_file(service, sqlite_url, api):
    service.use_database(sqlite_url, "sqlite+aiosqlite" if api == "async" else "sqlite")
    service.start_with_relay("--sessions", f"{service.package.__name__}.publisher:StaticPool")
    service.round_trip()
    assert service.stop() == 0
