"""After a parameter that the driver cannot send, the next message on that pool takes effect once."""

import pytest
from sqlalchemy import text

from tests.databases.sql_server.async_deliveries import deliveries, handler
from tests.databases.sql_server.deliveries import DUPLICATE, NEW, REFUSED

VALUES = pytest.mark.parametrize("value", ["\ud83d", object()], ids=["half an emoji", "unknown type"])


def sending(value):
    return lambda session, _message: session.execute(text("INSERT INTO orders (number) VALUES (:n)"), {"n": value})


@VALUES
def test_sync_driver(bench, value):
    sessions = bench.sessions()
    assert bench.deliver(sessions, bench.message(), sending(value)).left == REFUSED
    message = bench.message()
    assert [bench.deliver(sessions, message) for _ in range(2)] == [NEW, DUPLICATE]


@VALUES
def test_aioodbc(new_bench, value):
    pytest.importorskip("aioodbc")
    first, *later = deliveries(new_bench("pyodbc"), sending(value), handler(), handler())
    assert first.left == REFUSED
    assert later == [NEW, DUPLICATE]
