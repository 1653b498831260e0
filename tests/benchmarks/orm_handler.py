"""A handler with ten ORM statements. It shows the costs of each statement, which one short INSERT hides."""

from sqlalchemy import insert, select
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column


class Base(DeclarativeBase):
    pass


class Payment(Base):
    __tablename__ = "payments"

    id: Mapped[int] = mapped_column(primary_key=True)
    amount: Mapped[int]
    account: Mapped[str]
    currency: Mapped[str]
    status: Mapped[str]


class LedgerEntry(Base):
    __tablename__ = "ledger"

    amount: Mapped[int] = mapped_column(primary_key=True)  # the mapper needs a key, although the table has none


def handle(session, message):
    """Insert, select and update three payments, then write the ledger row that counts as the message's effect."""
    amount = int(message["amount"])
    for account in ("seller", "carrier", "platform"):
        payment = Payment(amount=amount, account=account, currency="EUR", status="pending")
        session.add(payment)
        session.flush()
        session.scalars(select(Payment).where(Payment.id == payment.id)).one()
        payment.status = "paid"
        session.flush()
    session.execute(insert(LedgerEntry).values(amount=amount))
