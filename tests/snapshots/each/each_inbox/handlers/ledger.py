"""The handler of the ledger consumer."""

from sqlalchemy.ext.asyncio import AsyncSession

from ..messages import Paid, Refunded


async def handle(session: AsyncSession, message: Paid | Refunded) -> None:
    """Apply the message through `session`, in the same transaction as its marker.

    Only writes through `session` happen exactly once. An email could be sent twice.

    Do not commit: the caller does. An exception rolls back the whole transaction, and
    the message can be retried. To recover from a failed statement, wrap it in
    `async with session.begin_nested():`.

    Other messages may be processed concurrently. Update totals in SQL
    (`SET paid = paid + :amount`). Or call `await session.flush()`, and then read the
    row with `with_for_update=True, populate_existing=True`.

    A batch shares one transaction. If one message fails, the others are rolled back
    and passed to this handler again.

    Await every task that uses `session`. The transaction ends when this returns.
    """
    raise NotImplementedError("ledger does not handle its messages yet")
