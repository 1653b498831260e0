"""A caller cannot mistake a lock timeout for a success, because `consume_*` raises."""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from importlib import import_module

import pytest
from sqlalchemy import NullPool, create_engine, event, exc
from sqlalchemy.orm import sessionmaker

from tests.support.databases import SHORT_LOCK_TIMEOUT, database
from tests.support.generated import generated, package_sources

BASE = "inbox: orders\ndialects: [sqlite]\nkey: {message_id: string(100)}\n"
SPEC = BASE + "consumers: [credit]\n"
LEASED = BASE + "consumers: {credit: {effect: external, lease: 30s}}\nbroker: {kind: rabbitmq, lock_duration: 5m}\n"
COMPARED = BASE + "messages: {Paid: {cents: int}}\nconsumers: {credit: {handles: Paid, fingerprint: [cents]}}\n"


@contextmanager
def locked(url):
    with closing(sqlite3.connect(url.database)) as other:
        other.execute("BEGIN IMMEDIATE")
        yield


def delivery(package, url, handle, monkeypatch):
    """Return a function that delivers the same message in each call."""
    monkeypatch.setattr(import_module(f"{package.__name__}.handlers.credit"), "handle", handle)
    engine = create_engine(url, poolclass=NullPool, connect_args={"timeout": 0.01})
    package.Marker.metadata.create_all(engine)
    return lambda: package.consume_credit(sessionmaker(engine), package.MessageKey(message_id="1"), {})


@pytest.mark.parametrize(
    "spec",
    [SPEC + "runtime: none\n", SPEC, SPEC + "runtime: library\n", LEASED],
    ids=["none", "copy", "library", "lease"],
)
def test_a_lock_timeout_raises_a_transient_error(spec, sqlite_url, monkeypatch):
    package = generated(spec)
    deliver = delivery(package, sqlite_url, lambda *_: None, monkeypatch)
    with locked(sqlite_url), pytest.raises(exc.OperationalError) as raised:
        deliver()
    assert package.classify(raised.value) is package.Verdict.TRANSIENT
    assert [deliver().outcome.name, deliver().outcome.name] == ["PROCESSED", "DUPLICATE"]
    assert package.Outcome.IN_PROGRESS.value == "in progress"  # A leftover use would otherwise fail after the commit.


@pytest.mark.tier("slow")
@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("on", ["postgresql", "mysql", "mariadb"])
def test_a_copy_that_times_out_on_a_server_raises(on, runtime, tmp_path, monkeypatch):
    package = generated(SPEC.replace("[sqlite]", f"[{on}]") + f"runtime: {runtime}\n")
    verdicts = []

    def deliver():
        return package.consume_credit(sessionmaker(engine), package.MessageKey(message_id="1"), {}).outcome.name

    def deliver_a_copy(*_):
        with ThreadPoolExecutor() as threads:
            verdicts.append(package.classify(threads.submit(deliver).exception()))

    monkeypatch.setattr(import_module(f"{package.__name__}.handlers.credit"), "handle", deliver_a_copy)
    with database(on, package, tmp_path) as engine:
        event.listen(engine, "checkout", lambda connection, *_: shorten_lock_timeout(connection, on))
        assert [deliver(), deliver()] == ["PROCESSED", "DUPLICATE"]
    assert verdicts == [package.Verdict.TRANSIENT]


def shorten_lock_timeout(connection, on):
    connection.cursor().execute(SHORT_LOCK_TIMEOUT[on])
    connection.commit()


def test_another_workers_lease_is_not_reported_as_a_lock_timeout(sqlite_url, monkeypatch):
    package = generated(LEASED)

    def deliver_a_copy(*_):
        with pytest.raises(package.Unfinished) as raised:
            deliver()
        assert (raised.value.outcome.name, bool(raised.value.retry_after)) == ("IN_PROGRESS", True)

    deliver = delivery(package, sqlite_url, deliver_a_copy, monkeypatch)
    assert deliver().outcome.name == "PROCESSED"


@pytest.mark.parametrize("spec", [SPEC, LEASED, COMPARED], ids=["plain", "lease", "fingerprint"])
def test_the_docstring_gives_the_one_rule(spec):
    assert "Acknowledge the message if this returns" in generated(spec).consume_credit.__doc__


def test_workers_and_replays_call_the_function_that_does_not_raise():
    sources = package_sources(SPEC + "broker: {kind: rabbitmq, client: pika}\ndead_letters: true\ntelemetry: true\n")
    for path in ("deliveries.py", "operations/dead_letters.py"):
        assert "attempt_credit(" in sources[path]
        assert "consume_credit" not in sources[path]
