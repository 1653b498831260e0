"""Account balances, which show what a batch has committed."""

from sqlalchemy import delete, insert
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column


class Base(DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    balance: Mapped[int]


accounts = Account.__table__


def reset(shop):
    with shop.engine.begin() as connection:
        Base.metadata.create_all(connection)
        connection.execute(delete(accounts))
        connection.execute(insert(accounts), [{"id": number, "balance": 0} for number in range(3)])
        marker = shop.package.Marker
        connection.execute(delete(marker).where(marker.message_id.startswith(shop.batch)))
