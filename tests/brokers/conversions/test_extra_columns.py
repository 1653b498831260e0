"""The deliveries of a broker fill the marker's extra columns."""

import asyncio
import json

import pytest
from sqlalchemy import text

from tests.brokers.conversions.clients import Redis
from tests.support.generated import Change

COLUMNS = {"behavior": "string(20)", "tenant": {"type": "string(20)", "from": "header.tenant"}}
FAILS_ON_REQUEST = Change(
    "handlers/credit",
    'raise NotImplementedError("credit does not handle its messages yet")',
    'assert not message.get("fails")',
)


@pytest.mark.parametrize("consumer", [{}, {"batch": "each"}], ids=["single", "batch"])
def test_first_applied_copys_values_are_stored(consumer, tmp_path):
    client = Redis(consumers={"credit": consumer}, extra_columns=COLUMNS, changes=(FAILS_ON_REQUEST,))

    def delivery(message_id, content, **fields):
        return client.read(client.stored(7, {"message_id": message_id, **fields}, json.dumps(content)))

    async def deliver(sessions, *deliveries):
        return [
            each.is_retry
            async for each in client.package.deliveries.DISPATCHER.handle_all(sessions, "credit", deliveries)
        ]

    async def run(sessions):
        copies = [delivery("a", {}, tenant="Zürich"), delivery("a", {}, tenant="other")]
        assert await deliver(sessions, *copies, delivery("c", {})) == [False] * 3
        failing = delivery("b", {"fails": True}, tenant="failed")
        assert await deliver(sessions, failing, delivery("d", {}, tenant="next")) == [True, False]
        assert await deliver(sessions, delivery("b", {"behavior": "retried"}, tenant="acme")) == [False]
        async with sessions() as session:
            return (await session.execute(text("SELECT message_id, behavior, tenant FROM inbox ORDER BY 1"))).all()

    with client.package.sessions(tmp_path) as sessions:
        rows = asyncio.run(run(sessions))
    assert rows == [("a", None, "Zürich"), ("b", "retried", "acme"), ("c", None, None), ("d", None, "next")]
