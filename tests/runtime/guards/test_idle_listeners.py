"""The listeners skip work that they have done before, and all work while no delivery is running."""

from uuid import uuid4

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from tests.support.generated import generated
from tests.support.library import runtime_module


def test_only_recent_short_statements_are_cached():
    examined = []
    examine = runtime_module(generated(), "core.database").cached_by_sql(examined.append)
    short, long = "SELECT 1", "SELECT 1" + ", 1" * 11_000
    for sql in (short, short, long, long):
        examine(sql)
    assert examined == [short, long, long]

    for number in range(1000):
        examine(f"SELECT -{number}")
    examine(short)
    assert examined[-1] == short


@pytest.fixture
def deliver():
    """Return a function that runs a handler in a database of its own."""
    package = generated()

    def deliver(handler):
        engine = create_engine("sqlite://")
        try:
            package.Marker.metadata.create_all(engine)
            key = package.MessageKey(message_id=uuid4().hex)
            package.runtime.consume(sessionmaker(engine), "credit", key, None, handler)
        finally:
            engine.dispose()

    return deliver


def test_a_delivery_stays_guarded_after_another_has_ended(deliver):
    def handler(session, _):
        deliver(lambda *_: None)
        session.execute(text("COMMIT"))

    with pytest.raises(generated().AtomicityError, match="COMMIT would end the transaction"):
        deliver(handler)


def test_a_failed_delivery_leaves_no_open_guard(deliver):
    open_guards = runtime_module(generated(), "guards.guard").OPEN_GUARDS
    before = set(open_guards)

    # The error's traceback keeps the guard alive.
    with pytest.raises(ZeroDivisionError) as _raised:
        deliver(lambda *_: 1 / 0)
    assert open_guards <= before
