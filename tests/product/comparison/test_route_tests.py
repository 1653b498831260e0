"""A user's test of a correct route that passes with the previous release must pass unchanged with the checkout."""

from functools import partial

import pytest
import sqlalchemy as sa

from tests.product.comparison.packages import CHECKOUT, import_route_test
from tests.product.route_test import handlers
from tests.product.route_test.harness import Shop, new_id
from tests.support.releases import PREVIOUS
from tests.support.shop import credits, metadata


class Application:
    """A correct route. It responds with the id of the credit, and sends a receipt with that id after its commit."""

    def __init__(self, engine):
        self.engine = engine
        self.count_credits = Shop(engine, engine.url.drivername, is_async=False).count_credits
        self.responses = {}
        self.receipts = []

    def deliver(self, message):
        with self.engine.connect() as connection:
            if is_new := handlers.claim(connection, message):
                handlers.credit(connection, message)
            credit_id = connection.scalar(sa.select(credits.c.id).filter_by(message=message))
            connection.commit()
        if is_new:
            self.receipts.append((message, credit_id))
        self.responses[message] = credit_id
        return True

    def has_credit(self, message, credit_id):
        """Return True, or raise if the row is missing."""
        with self.engine.connect() as connection:
            return connection.scalars(sa.select(credits.c.message).filter_by(id=credit_id)).one() == message

    def receipts_of(self, message):
        return [receipt for receipt in self.receipts if receipt[0] == message]

    def assert_one_receipt_each(self):
        assert len(self.receipts) == len(dict(self.receipts))


def effects_follow_the_id_in_the_response(check, application):
    def effects(message):
        return message in application.responses and application.has_credit(message, application.responses[message])

    check(effects=effects)


def effects_read_the_row_that_a_receipt_names(check, application):
    def effects(message):
        return [application.has_credit(*receipt) for receipt in application.receipts_of(message)]

    check(effects=effects, skip=["late crash"])


def counts_receipts_and_then_finds_no_second_one(check, application):
    def effects(message):
        return application.count_credits(message), len(application.receipts_of(message))

    check(effects=effects, skip=["late crash"])
    application.assert_one_receipt_each()


def counts_credits_and_then_finds_no_second_receipt(check, application):
    check(effects=application.count_credits)
    application.assert_one_receipt_each()


def finds_a_credit_for_each_receipt(check, application):
    check(effects=application.count_credits)
    assert all(application.count_credits(message) == 1 for message, _ in application.receipts)


def run(user_test, release, folder):
    engine = sa.create_engine(f"sqlite:///{folder}/{release}.sqlite")
    metadata.create_all(engine)
    application = Application(engine)
    check = partial(import_route_test(release).assert_applied_once, new_message=new_id, deliver=application.deliver)
    try:
        user_test(check, application)
    finally:
        engine.dispose()


@pytest.mark.usefixtures("recwarn")  # A warning fails no test, so it is only kept out of the summary.
@pytest.mark.parametrize("release", [PREVIOUS, CHECKOUT])
@pytest.mark.parametrize(
    "user_test",
    [
        effects_follow_the_id_in_the_response,
        effects_read_the_row_that_a_receipt_names,
        counts_receipts_and_then_finds_no_second_one,
        counts_credits_and_then_finds_no_second_receipt,
        finds_a_credit_for_each_receipt,
    ],
)
@pytest.mark.combine("user_test", "release")
def test_a_test_that_has_passed_still_passes(user_test, release, tmp_path):
    run(user_test, release, tmp_path)
