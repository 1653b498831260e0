"""A batch or a retry whose handler leaves uncommitted writes in another session."""

from importlib import import_module

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.batches.invoices import Base, Invoice
from tests.runtime.batches.specs import SQLITE_SPEC
from tests.support.generated import generated


@pytest.fixture
def other():
    engine = sa.create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with Session(engine) as session:
        session.add(Invoice(id=1))
        session.commit()
        yield session
    engine.dispose()


@pytest.fixture
def deliver(tmp_path, monkeypatch):
    """Return a function that delivers messages a, b and c, and returns the ids that were rejected."""
    package = generated(SQLITE_SPEC)
    engine = sa.create_engine(f"sqlite:///{tmp_path}/inbox.db")
    package.Marker.metadata.create_all(engine)

    def deliver(consumer, **actions):
        def handle(session, message):
            if message in actions:
                actions[message]()

        def handle_batch(session, messages):
            for message in messages:
                handle(session, message)

        handler = handle if consumer == "each" else handle_batch
        monkeypatch.setattr(import_module(f"{package.__name__}.handlers.{consumer}"), handler.__name__, handler)
        consume = getattr(package, f"consume_{consumer}_batch")
        results = consume(sessionmaker(engine), [(package.MessageKey(message_id=name), name) for name in "abc"])
        rejected = {name for name, result in zip("abc", results, strict=True) if "another session" in str(result)}
        with engine.connect() as connection:
            assert set(connection.scalars(sa.select(package.Marker.message_id))) == set("abc") - rejected
        return rejected

    yield deliver
    engine.dispose()


def pay(session):
    session.get(Invoice, 1).is_paid = True


@pytest.mark.parametrize(("consumer", "rejected"), [("each", {"b"}), ("whole", {"a", "b", "c"})])
def test_a_retry_does_not_hide_a_write_in_an_open_transaction(deliver, other, consumer, rejected):
    other.begin()
    assert deliver(consumer, b=lambda: pay(other)) == rejected


@pytest.mark.parametrize("consumer", ["each", "whole"])
def test_a_write_that_is_rolled_back_fails_only_its_message(deliver, other, consumer):
    assert deliver(consumer, b=lambda: pay(other)) == {"b"}
    assert not other.in_transaction()


@pytest.mark.parametrize("consumer", ["each", "whole"])
def test_a_write_before_an_exception_counts_in_the_retry(deliver, other, consumer):
    errors = [LookupError()]

    def pay_and_fail_once():
        pay(other)
        if errors:
            raise errors.pop()

    assert deliver(consumer, b=pay_and_fail_once) == {"each": {"b"}, "whole": {"a", "b", "c"}}[consumer]


def test_a_later_handler_does_not_hide_a_write_by_closing_the_session(deliver, other):
    assert deliver("each", b=lambda: pay(other), c=other.close) == {"b"}


@pytest.mark.parametrize("flush", ["never", "in the handler", "before the retry"])
@pytest.mark.parametrize("first_attempt_raises", [False, True])
@pytest.mark.combine("first_attempt_raises", "flush")
def test_a_pending_write_counts_against_its_own_redelivery_only(other, first_attempt_raises, flush):
    package = generated(SQLITE_SPEC)
    engine = sa.create_engine("sqlite://")
    package.Marker.metadata.create_all(engine)
    invoice = other.get(Invoice, 1)

    def handle(session, raises):
        invoice.is_paid = True
        if flush == "in the handler":
            other.flush()
        if raises:
            raise LookupError

    def consume(name, raises=False, handler=handle):
        key = package.MessageKey(message_id=name)
        return package.runtime.consume(sessionmaker(engine), "each", key, raises, handler)

    with pytest.raises(LookupError if first_attempt_raises else package.AtomicityError):
        consume("a", first_attempt_raises)
    if flush == "before the retry":
        other.flush()
    assert consume("b", handler=lambda *_: None).outcome is package.Outcome.PROCESSED
    with pytest.raises(package.AtomicityError, match="another session"):
        consume("a")
    other.rollback()
    assert consume("a", handler=lambda *_: other.refresh(invoice)).outcome is package.Outcome.PROCESSED
    engine.dispose()
