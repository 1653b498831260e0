"""Standalone deliveries race with each other, and with a package that has a runtime."""

from importlib import import_module

import pytest
from sqlalchemy.exc import SQLAlchemyError
from sqlalchemy.orm import Session, sessionmaker

from tests.product.interleavings.explorer.run import Race
from tests.product.interleavings.tables import EFFECTS, empty_tables
from tests.support.generated import generated

FULL = """
inbox: shop
dialects: [postgresql, mysql, sqlite]
key: {message_id: string(40)}
consumers: [credit]
"""
MANAGED = FULL + "runtime: none\n"
CALLER = MANAGED + "transaction: caller\n"
RIVALS = {
    "managed": (MANAGED, MANAGED),
    "caller": (CALLER, CALLER),
    "managed and full": (MANAGED, FULL),
    "full and caller": (FULL, CALLER),
}


class HandlerFailed(Exception):
    pass


def handle(session, message):
    session.execute(EFFECTS.insert().values(cents=0 if message["fails"] else 1))
    if message["fails"]:
        raise HandlerFailed


def deliver(package, engine, fails=False):
    """Return whether to acknowledge the message."""
    key, message = package.MessageKey(message_id="a"), {"fails": fails}
    try:
        if hasattr(package, "consume_credit"):
            import_module(f"{package.__name__}.handlers.credit").handle = handle
            package.consume_credit(sessionmaker(engine), key, message)
            return True
        with Session(engine) as session, session.begin():
            if package.claim_credit(session, key):
                handle(session, message)
    except HandlerFailed:
        return False
    except SQLAlchemyError as error:
        # A race is not the message's fault, so it must never be a reason to dead-letter it.
        if package.classify(error) is not package.Verdict.TRANSIENT:
            raise
        return False
    return True


def copies(first, second, first_fails):
    def scenario(database):
        empty_tables(database, first)
        acknowledgments = []

        def worker(package, fails):
            return lambda actor: acknowledgments.append(deliver(package, actor.engine, fails))

        def assert_applied_once():
            with database.engine.connect() as connection:
                effects = [row.cents for row in connection.execute(EFFECTS.select())]
            assert effects == [1], f"not applied exactly once: {effects}"

        def check():
            if any(acknowledgments):
                assert_applied_once()
            assert deliver(first, database.engine)
            assert_applied_once()

        return Race({"worker 1": worker(first, first_fails), "worker 2": worker(second, False)}, check)

    return scenario


@pytest.mark.parametrize("first_fails", [False, True], ids=["succeeds", "fails"])
@pytest.mark.parametrize("name", RIVALS)
def test_standalone_deliveries(explore, name, first_fails):
    explore(copies(*map(generated, RIVALS[name]), first_fails))
