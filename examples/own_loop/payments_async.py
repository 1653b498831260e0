"""The business code of the async loops."""

from typing import Any

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from orders_async_inbox import MessageKey, claim_credit
from settings import DATABASE_URL

sessions = async_sessionmaker(create_async_engine(DATABASE_URL))


async def credit(event: dict[str, Any]) -> None:
    """Record a payment once. If this returns, the message can be acknowledged."""
    key = MessageKey(event_id=event["event_id"])
    async with sessions.begin() as session:
        if await claim_credit(session, key):
            await session.execute(text("INSERT INTO payment VALUES (:amount)"), event)
