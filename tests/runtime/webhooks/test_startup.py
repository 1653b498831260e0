"""A missing table is logged at startup, and neither that nor an outage stops the application."""

import socket
import sqlite3

import pytest
from sqlalchemy import MetaData, StaticPool, Table, create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.runtime.webhooks.specs import ID, REQUESTS_SPEC, WIRING_SPEC


def logged(caplog, level):
    return [record.message for record in caplog.records if record.levelname == level]


def connect_to(site, port):
    pytest.importorskip("psycopg")
    url = f"postgresql+psycopg://user@127.0.0.1:{port}/shop"
    is_async = isinstance(site.sessions, async_sessionmaker)
    site.sessions.configure(bind=create_async_engine(url) if is_async else create_engine(url))


@pytest.mark.parametrize("model", ["Marker", "DeadLetter"])
def test_missing_table_is_logged_and_the_routes_recover(deploy, framework, tmp_path, caplog, model):
    site = deploy(REQUESTS_SPEC, framework).mount().start()
    assert not caplog.records
    table = getattr(site.package.models, model).__table__
    engine = create_engine(f"sqlite:///{tmp_path}/inbox.db")
    table.drop(engine)
    site.mount().start()
    (error,) = logged(caplog, "ERROR")
    assert f"the table {table.name} is missing" in error
    assert "models.include_in_create_all(metadata)" in error
    assert f"503: no such table: {table.name}. If" in error
    assert "`alembic upgrade head`" in error
    assert site.post({}, ID) == 503
    table.create(engine)
    engine.dispose()
    assert (site.post({}, ID), site.received) == (204, [{}])


def test_refused_connection_is_logged(deploy, framework, caplog):
    site = deploy(REQUESTS_SPEC, framework)
    with socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        connect_to(site, not_listening.getsockname()[1])
        site.mount().start()
    (warning,) = logged(caplog, "WARNING")
    assert "cannot check the inbox's tables: OperationalError" in warning


def test_silent_database_does_not_hang_the_startup(deploy, framework, monkeypatch, caplog):
    site = deploy(WIRING_SPEC, framework)
    api = "async" if framework == "fastapi-async" else "sync"
    monkeypatch.setattr(site.package.core(f"webhooks.tables_{api}"), "_TIMEOUT_SECONDS", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        connect_to(site, silent.getsockname()[1])
        site.mount().start()
    assert logged(caplog, "WARNING") == ["skipping the startup checks: the database did not respond in 0.1 seconds"]


def test_check_leaves_no_connection_for_forked_workers(deploy, tmp_path):
    site = deploy(REQUESTS_SPEC, "flask-sync")
    opened = []

    class Recorded(sqlite3.Connection):
        def __init__(self, *arguments, **options):
            super().__init__(*arguments, **options)
            opened.append(self)

    site.sessions.configure(bind=create_engine(f"sqlite:///{tmp_path}/inbox.db", connect_args={"factory": Recorded}))
    site.mount()
    (connection,) = opened
    with pytest.raises(sqlite3.ProgrammingError, match="closed"):
        connection.cursor()


def test_in_memory_database_survives(deploy):
    site = deploy(REQUESTS_SPEC, "flask-sync")
    engine = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
    site.package.models.Marker.metadata.create_all(engine)
    site.sessions.configure(bind=engine)
    assert site.mount().post({}, ID) == 204
    engine.dispose()


def test_flask_sessions_can_be_bound_after_the_registration(deploy, caplog):
    site = deploy(REQUESTS_SPEC, "flask-sync")
    engine = site.sessions.kw.pop("bind")
    site.mount()
    assert not caplog.records
    site.sessions.configure(bind=engine)
    assert site.post({}, ID) == 204


def test_binds_without_the_marker_are_logged(deploy, framework, caplog):
    site = deploy(REQUESTS_SPEC, framework)
    site.sessions.configure(binds={Table("orders", MetaData()): site.sessions.kw.pop("bind")})
    site.mount().start()
    (error,) = logged(caplog, "ERROR")
    assert "add `Marker: engine` to `binds`" in error
    assert site.post({}, ID) == 503
