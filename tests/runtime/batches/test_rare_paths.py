"""A single delivery to a batch handler, and async handlers that break a rule."""

from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.batches.invoices import Base, Invoice
from tests.runtime.batches.shop import apply, apply_batch


@pytest.mark.parametrize("on", ["sqlite"])
def test_a_single_delivery_reaches_a_whole_batch_handler_as_a_list(shop_on, on, monkeypatch):
    shop = shop_on(on)
    monkeypatch.setattr(import_module(f"{shop.package.__name__}.handlers.report"), "handle_batch", apply_batch(apply))
    (message,) = shop.messages(1)
    key = shop.package.MessageKey(message_id=message)
    assert shop.package.consume_report(sessionmaker(shop.engine), key, message).outcome.name == "PROCESSED"
    assert shop.deliver([message], apply_batch(apply), consumer="report") == ["DUPLICATE"]
    assert shop.processed_exactly([message])


def test_a_lost_connection_that_the_handler_hides_loses_no_message(shop_on):
    shop = shop_on("postgresql", "async")
    messages = shop.messages(3)

    def disconnect(session, message):
        apply(session, message)
        if message == messages[1]:
            session.connection().invalidate()

    outcomes = shop.deliver(messages, disconnect)
    assert outcomes == ["PROCESSED", "AtomicityError OTHER", "PROCESSED"]
    assert shop.processed_exactly([messages[0], messages[2]])
    shop.deliver(messages)
    assert shop.processed_exactly(messages)


def test_an_async_write_in_another_session_fails_only_its_message(shop_on):
    shop = shop_on("postgresql", "async")
    first, second, third = shop.messages(3)
    engine = sa.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with Session(engine) as other:

        def handle(session, message):
            apply(session, message)
            if message == second:
                other.add(Invoice(id=1))
            elif message == third:
                other.close()  # too late to hide the write

        results = shop.results([first, second, third], handle)
    engine.dispose()
    assert "another session" in str(results[1].error)
    assert shop.processed_exactly([first, third])
