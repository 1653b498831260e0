"""Helpers that make a batch compete with other transactions for markers."""

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Barrier, BrokenBarrierError, Thread

from sqlalchemy import Engine, create_engine, event, insert
from sqlalchemy.orm import sessionmaker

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


def deliver_in_opposite_orders(shop: Shop) -> int:
    """Deliver two messages concurrently in opposite orders, and return the number of database errors."""
    messages, errors = sorted(shop.messages(2)), []
    both = Barrier(2, timeout=1)

    def deliver(batch: list[str]) -> None:
        engine = create_engine(shop.engine.url)
        claims: list[object] = []

        @event.listens_for(engine, "before_cursor_execute")
        def pause(*call: object) -> None:
            if "INSERT INTO" in str(call[2]) and "inbox" in str(call[2]):
                claims.append(call)
                if len(claims) == 2:  # each thread holds one marker
                    try:
                        both.wait()
                    except BrokenBarrierError:
                        return

        event.listen(engine, "handle_error", lambda context: errors.append(context))
        assert set(shop.deliver(batch, sessions=sessionmaker(engine))) <= {"PROCESSED", "DUPLICATE"}
        engine.dispose()

    threads = [Thread(target=deliver, args=(batch,)) for batch in (messages, messages[::-1])]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert shop.processed_exactly(messages)
    return len(errors)
