"""A reply that pg8000 cannot read costs one connection, and not the pool."""

import pytest
from sqlalchemy import create_engine

from inboxgen.runtime.databases.pg8000_internals import watch_pg8000
from tests.runtime.guards.pg8000_errors import undecodable_row


def test_an_undecodable_row_leaves_the_other_connections_in_the_pool(postgresql_url, request):
    pytest.importorskip("pg8000")
    watch_pg8000()
    engine = create_engine(postgresql_url.set(drivername="postgresql+pg8000"))
    request.addfinalizer(engine.dispose)
    with engine.connect() as broken:
        with engine.connect() as healthy:
            kept = healthy.connection.driver_connection
        with pytest.raises(OverflowError):
            undecodable_row(broken, None)
        assert broken.invalidated
    with engine.connect() as connection:
        assert connection.connection.driver_connection is kept
