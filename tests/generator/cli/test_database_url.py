"""Opening the database of a `--url` option."""

import shlex
import socket
import sys

import pytest
from sqlalchemy import text

from inboxgen.cli.database import DatabaseError, dialect_of, with_connection
from tests.support.pages import ROOT
from tests.support.printed import printed_command


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("Server=db;Password=s3cret", "not of the form"),
        ("postgresql://app:s3cret/shop", "not of the form"),
        ("oracle://app:s3cret@{host}/shop", "oracle is not supported"),
        ("postgresql+nope://app:s3cret@{host}/shop", "unknown driver"),
        ("postgresql+pg8000://app:s3cret@{host}/shop", "pip install pg8000"),
        ("postgres://app:s3cret@{host}/shop", "cannot connect"),
        ("postgresql://app@{host}/shop?password=s3cret", "cannot connect"),
        ("postgresql+asyncpg://app:s3cret@{host}/shop", "cannot connect"),
        ("mysql://app:s3cret@{host}/shop?unknown=1", "cannot connect"),
        ("sqlite:///{folder}/missing.db", "does not exist"),
    ],
)
def test_unusable_url_is_reported_without_the_password(url, expected, closed_port, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "pg8000", None)
    with pytest.raises(DatabaseError, match=expected) as raised:
        with_connection(url.format(host=f"127.0.0.1:{closed_port}", folder=tmp_path), dialect_of)
    assert "s3cret" not in raised.value.message
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("scheme", ["sqlite", "sqlite+aiosqlite"])
def test_sync_and_async_drivers_run_queries(scheme, tmp_path):
    (tmp_path / "shop.db").touch()
    url = f"{scheme}:///{tmp_path}/shop.db"
    assert with_connection(url, lambda connection: connection.scalar(text("SELECT 7"))) == 7
    with pytest.raises(DatabaseError, match="no such table: missing"):
        with_connection(url, lambda connection: connection.scalar(text("SELECT 1 FROM missing")))


@pytest.mark.parametrize(
    ("scheme", "module"),
    [
        ("postgresql+psycopg", "psycopg"),
        ("postgresql+psycopg2", "psycopg2"),
        ("mysql+mysqlconnector", "mysql"),
        ("mysql+mysqldb", "MySQLdb"),
    ],
)
def test_missing_driver_names_the_requirement_that_the_tests_install(scheme, module, closed_port, monkeypatch):
    monkeypatch.setitem(sys.modules, module, None)
    with pytest.raises(DatabaseError) as raised:
        with_connection(f"{scheme}://app@127.0.0.1:{closed_port}/shop", dialect_of)
    requirement = shlex.split(printed_command(raised.value.message, "pip install"))[-1]
    assert f'"{requirement}>=' in (ROOT / "pyproject.toml").read_text()


def test_missing_greenlet_says_how_to_add_it_to_the_tool(closed_port, monkeypatch):
    monkeypatch.setitem(sys.modules, "greenlet", None)
    with pytest.raises(DatabaseError, match="`--with greenlet`"):
        with_connection(f"postgresql+asyncpg://app@127.0.0.1:{closed_port}/shop", dialect_of)
