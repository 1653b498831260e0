"""The business code of the batch loop."""

from typing import Any

from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from orders_batch_inbox import MessageKey, begin, claim_credit_batch
from settings import DATABASE_URL

# After a failover, the pool would otherwise keep its connections to the old primary.
sessions = sessionmaker(create_engine(DATABASE_URL, pool_recycle=60))


def credit_all(events: list[dict[str, Any]]) -> None:
    """Record each payment once. If this returns, all of them can be acknowledged."""
    pairs = [(MessageKey(event_id=event["event_id"]), event) for event in events]
    with (
        sessions() as session,
        begin(session),
        claim_credit_batch(session, pairs) as new,
    ):
        if new:
            session.execute(text("INSERT INTO payment VALUES (:amount)"), new)
