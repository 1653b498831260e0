"""Run the guide's Lambda function, which uses a standalone package inside Powertools' batch processor."""

import json
import sys

import pytest
from sqlalchemy import create_engine, text

from tests.support.generated import generated
from tests.support.pages import ROOT, blocks, section
from tests.support.stand_ins.aws_lambda import event_of
from tests.support.stand_ins.sqs import Stored

pytestmark = pytest.mark.tier("slow")

SPEC = (ROOT / "examples/own_loop/orders.yaml").read_text().replace("[postgresql]", "[sqlite]")
FUNCTION = blocks(section("other-brokers.md", "Keep your own function"))[0].text
FAULT = "CREATE TRIGGER fault BEFORE INSERT ON payment WHEN NEW.amount = 2 BEGIN SELECT RAISE(ABORT, 'fault'); END"


@pytest.fixture
def engine(tmp_path, monkeypatch):
    """Provide the function's database, in which the payment of 2 fails."""
    package = generated(SPEC)
    engine = create_engine(f"sqlite:///{tmp_path / 'shop.db'}")
    package.Marker.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE payment (amount INTEGER)"))
        connection.execute(text(FAULT))
    monkeypatch.setitem(sys.modules, "orders_inbox", package)
    monkeypatch.setenv("DATABASE_URL", str(engine.url))
    yield engine
    engine.dispose()


def failed_amounts(function, *amounts):
    """Invoke the function with new message ids, as after a redrive. Return the amounts that SQS must redeliver."""
    messages = [Stored(json.dumps({"event_id": str(amount), "amount": amount}), {}, "group") for amount in amounts]
    response = function["handler"](event_of([message.response() for message in messages], "credit"), None)
    failed = {failure["itemIdentifier"] for failure in response["batchItemFailures"]}
    return [amount for amount, message in zip(amounts, messages, strict=True) if message.id in failed]


@pytest.mark.parametrize(
    ("is_fifo", "failed", "payments"),
    [(False, [2], [1, 3, 2]), (True, [2, 3], [1, 2, 3])],
    ids=["standard", "fifo"],
)
def test_each_payment_is_stored_once_despite_a_copy_and_a_failure(engine, request, is_fifo, failed, payments):
    batch = pytest.importorskip("aws_lambda_powertools.utilities.batch")
    function = {}
    exec(FUNCTION, function)
    request.addfinalizer(function["sessions"].kw["bind"].dispose)
    if is_fifo:
        function["processor"] = batch.SqsFifoPartialProcessor()

    assert failed_amounts(function, 1, 1, 2, 3) == failed
    with engine.begin() as connection:
        connection.execute(text("DROP TRIGGER fault"))
    assert failed_amounts(function, 1, 2, 3) == []

    with engine.connect() as connection:
        assert connection.scalars(text("SELECT amount FROM payment ORDER BY rowid")).all() == payments
