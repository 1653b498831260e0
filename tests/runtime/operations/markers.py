"""Create, count and purge markers of a given age."""

from datetime import UTC, datetime, timedelta
from types import ModuleType
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine, func, insert, select
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.harness import ExternalInbox

WINDOW = timedelta(days=30)
OLD, YOUNG = WINDOW + timedelta(seconds=30), WINDOW - timedelta(seconds=30)


def mark(inbox: ExternalInbox, age: timedelta, count: int = 1, **columns: Any) -> list[str]:
    """Insert markers of the given age, for `credit` unless `columns` overrides it."""
    moment = datetime.now(UTC) - age
    usual = {"consumer": "credit", "received_at": moment, "processed_at": moment}
    rows = [usual | columns | {"message_id": uuid4().hex} for _ in range(count)]
    with inbox.engine.begin() as connection:
        connection.execute(insert(inbox.package.Marker), rows)
    return [str(row["message_id"]) for row in rows]


def left(package: ModuleType, engine: Engine) -> int:
    """Count the remaining markers."""
    with engine.connect() as connection:
        return int(connection.scalar(select(func.count()).select_from(package.Marker)) or 0)


def purge(inbox: ExternalInbox, **options: Any) -> int:
    """Purge, and return the reported number of deleted markers."""
    return int(inbox.package.purge(sessionmaker(inbox.engine), **options).rows)


def create_with_expired_marker(package, engine, **columns):
    package.Marker.metadata.create_all(engine)
    long_ago = datetime(2020, 1, 1, tzinfo=UTC)
    row = {"message_id": "a", "consumer": "credit", "received_at": long_ago, "processed_at": long_ago}
    with engine.begin() as connection:
        connection.execute(insert(package.Marker), row | columns)
