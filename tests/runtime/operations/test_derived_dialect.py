"""A dialect that extends PostgreSQL's has a name of its own, as timescaledb does."""

import sys
from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.postgresql.psycopg import PGDialect_psycopg
from sqlalchemy.orm import sessionmaker

from tests.conftest import missing
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.servers import NoServer

SPEC = """\
inbox: derived
dialects: [postgresql]
key: {message_id: string(50)}
consumers: [credit]
retention: 30d
dead_letters: {max_failures: 5}
migrations: none
"""


class Derived(PGDialect_psycopg):
    name = "derived"
    supports_statement_cache = True


@pytest.fixture
def engine(monkeypatch, tmp_path):
    monkeypatch.setitem(registry.impls, "derived", lambda: Derived)
    try:
        with database("postgresql", generated(SPEC), tmp_path) as standard:
            yield sa.create_engine(standard.url.set(drivername="derived"), poolclass=sa.NullPool)
    except NoServer as error:
        missing(str(error))


def test_purge_deletes_only_old_markers(engine):
    package = generated(SPEC)
    markers = package.Marker.__table__
    with engine.begin() as connection:
        for name, days in (("old", 31), ("new", 29)):
            time = sa.text(f"now() - interval '{days} days'")
            row = {"message_id": name, "consumer": "credit", "received_at": time, "processed_at": time}
            connection.execute(markers.insert().values(row))
    package.purge(sessionmaker(engine))
    with engine.connect() as connection:
        assert connection.scalars(sa.select(markers.c.message_id)).all() == ["new"]


@pytest.mark.parametrize("arguments", ["stats", "purge", "dead-letters list", "probe", "probe --live"])
def test_the_commands_accept_its_url(engine, monkeypatch, arguments):
    monkeypatch.setenv("PGOPTIONS", "-c lock_timeout=30s")  # The probe requires one.
    url = engine.url.render_as_string(hide_password=False)
    monkeypatch.setattr(sys, "argv", ["inbox", *arguments.split(), "--url", url])
    assert import_module(f"{generated(SPEC).__name__}.__main__").main() == 0
