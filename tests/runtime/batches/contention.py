"""Helpers that make a batch compete with other transactions for markers."""

from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import Engine, create_engine, event, insert

from tests.runtime.batches.shop import Shop
from tests.runtime.guards.handlers import NOW
from tests.support.databases import SHORT_LOCK_TIMEOUT


@contextmanager
def uncommitted_marker(shop: Shop, message: str) -> Iterator[None]:
    """Hold the message's marker in another transaction, and then roll back."""
    row = {"message_id": message, "consumer": "credit", "received_at": NOW}
    with shop.engine.connect() as other:
        other.execute(insert(shop.package.Marker).values(**row))
        yield


def short_timeout(shop: Shop, **options: str) -> Engine:
    """Create an engine with a short lock timeout."""
    engine = create_engine(shop.engine.url, **options)
    on = "mariadb" if getattr(shop.engine.dialect, "is_mariadb", False) else shop.engine.dialect.name

    @event.listens_for(engine, "connect")
    def set_it(driver: object, _: object) -> None:
        driver.cursor().execute(SHORT_LOCK_TIMEOUT[on])  # type: ignore[attr-defined]
        driver.commit()  # type: ignore[attr-defined]

    return engine
