"""A reply that pg8000 has not read costs at most one connection, and never reaches the next statement."""

import pytest
from sqlalchemy import create_engine, text

from inboxgen.runtime.claims.pg8000_internals import watch_pg8000
from tests.runtime.guards.pg8000_errors import HALF_AN_EMOJI, undecodable_row


@pytest.fixture
def engine(postgresql_url):
    pytest.importorskip("pg8000")
    watch_pg8000()
    engine = create_engine(postgresql_url.set(drivername="postgresql+pg8000"))
    yield engine
    engine.dispose()


def bad_parameter(connection, _message):
    connection.execute(text("SELECT :value"), {"value": HALF_AN_EMOJI})


def test_an_undecodable_row_leaves_the_other_connections_in_the_pool(engine):
    with engine.connect() as broken:
        with engine.connect() as healthy:
            kept = healthy.connection.driver_connection
        with pytest.raises(OverflowError):
            undecodable_row(broken, None)
        assert broken.invalidated
    with engine.connect() as connection:
        assert connection.connection.driver_connection is kept


@pytest.mark.parametrize("selected", ["1", ":value"], ids=["simple", "extended"])
def test_sql_that_cannot_be_encoded_keeps_the_connection(engine, selected):
    with engine.connect() as connection:
        with pytest.raises(UnicodeEncodeError):
            connection.execute(text(f"SELECT {selected}, '{HALF_AN_EMOJI}'"), {"value": 1})
        assert connection.scalar(text("SELECT 7")) == 7


@pytest.mark.parametrize(
    ("name", "failure", "error"),
    [("send_BIND", bad_parameter, UnicodeEncodeError), ("handle_messages", undecodable_row, OverflowError)],
)
def test_an_error_in_a_renamed_function_closes_the_connection(engine, name, failure, error, monkeypatch):
    with engine.connect() as connection:
        function = getattr(type(connection.connection.driver_connection), name)
        monkeypatch.setattr(function, "__code__", function.__code__.replace(co_name="renamed"))
        with pytest.raises(error):
            failure(connection, None)
        assert connection.invalidated


def test_a_recovery_that_lacks_a_name_closes_the_connection(engine, monkeypatch):
    with engine.connect() as connection:
        connection.execute(text("SELECT 1"))  # BEGIN needs that name too.
        monkeypatch.delattr("pg8000.core.CoreConnection.execute_simple")
        with pytest.raises(AttributeError, match="execute_simple"):
            bad_parameter(connection, None)
        assert connection.invalidated
