"""A shop's tables, and two handlers for a payment event."""

from sqlalchemy.exc import IntegrityError
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from payments_inbox import MessageKey, begin, claim_credit


class Base(DeclarativeBase):
    """The declarative base of the shop."""


class SeenEvent(Base):
    """The hand-written deduplication table."""

    __tablename__ = "seen_event"
    id: Mapped[str] = mapped_column(primary_key=True)


class Payment(Base):
    """The effect of an event."""

    __tablename__ = "payment"
    id: Mapped[int] = mapped_column(primary_key=True)
    event_id: Mapped[str]


def record_payment(session: Session, event_id: str) -> None:
    """Store a payment. Like many services, this one commits."""
    session.add(Payment(event_id=event_id))
    session.commit()


def handle_by_hand(session: Session, event_id: str) -> None:
    """Skip duplicates with a primary key. This passes a test that delivers twice, even at the same time."""
    try:
        session.add(SeenEvent(id=event_id))
        session.commit()
    except IntegrityError:
        return
    record_payment(session, event_id)


def handle_with_inbox(session: Session, event_id: str) -> None:
    """Commit the marker and the payment together."""
    with begin(session):
        if claim_credit(session, MessageKey(event_id=event_id)):
            session.add(Payment(event_id=event_id))
