"""Fixtures that provide a worker on SQLite, its `run` command, and a PostgreSQL administrator."""

from dataclasses import replace
from functools import partial

import pytest

from tests.runtime.worker.harness import QUICK, Harness
from tests.runtime.worker.specs import LOOP_SPEC, POSTGRESQL_SPEC
from tests.support.command_line import caller, command_line_of
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import autocommit_engine


@pytest.fixture
def admin(postgresql_url):
    with autocommit_engine(postgresql_url.set(drivername="postgresql+psycopg")).connect() as connection:
        generated(f"{POSTGRESQL_SPEC}api: sync\n").Marker.metadata.create_all(connection)
        yield connection


@pytest.fixture
def package():
    return generated(LOOP_SPEC, changes=QUICK)


@pytest.fixture
def engine(package, tmp_path):
    with database("sqlite", package, tmp_path, "wal") as engine:
        yield engine


@pytest.fixture
def worker(package, engine):
    return Harness(package, engine)


@pytest.fixture
def run(package, engine, worker, monkeypatch, capsys):
    """Provide a function that calls `run`, without changing this process's signal handlers or logging."""
    module = worker.module("_core.worker.command_sync")
    monkeypatch.setattr(module.tasks, "stop_on_signal", lambda: worker.stop)
    monkeypatch.setattr(module, "configure_logging", lambda *_: None)
    monkeypatch.setattr(module, "forward_client_errors", lambda *_: None)
    monkeypatch.setattr(module, "_RECONNECT_SECONDS", 0)
    monkeypatch.delenv("BROKER_URL", raising=False)

    def import_list_serve():
        supervise = worker.module("_core.worker.supervisor_sync").supervise
        return partial(supervise, worker.definition, worker.receiver_class(holds=False))

    def run(*arguments, import_serve=import_list_serve):
        commands = command_line_of(package).commands
        monkeypatch.setitem(commands, "run", replace(commands["run"], import_serve=import_serve))
        return caller(monkeypatch, capsys)(package, engine.url, "run", *arguments)

    return run
