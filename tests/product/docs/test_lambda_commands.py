"""Alert on a Lambda function's dead letters and replay them, with the second function of its guide."""

import json
from pathlib import Path
from uuid import uuid4

import pytest
import yaml
from sqlalchemy import text

from tests.product.docs.credit_service import HANDLER, CreditService
from tests.support.command_line import caller
from tests.support.pages import blocks, section, snippets
from tests.support.repositories import Repository
from tests.support.stand_ins.aws_lambda import event_of
from tests.support.stand_ins.sqs import Stored

SPEC = {
    **yaml.safe_load(snippets("quickstart.md", "yaml")[0]),
    **yaml.safe_load(blocks(section("other-brokers.md", "Generate the Lambda handler"))[0].text),
    "inbox": "orders",
    "producer": {"key": {"event_id": "body.event_id"}},
    "dead_letters": {"max_failures": 2},
}
FUNCTION, INVOCATION = blocks(section("other-brokers.md", "Run commands in a function"))


@pytest.fixture
def service(tmp_path):
    return CreditService(SPEC, tmp_path)


@pytest.fixture
def command(service, tmp_path, monkeypatch):
    """The guide's function. Like a layer, the package is only on this process's `sys.path`."""
    layer = Path(tmp_path, "layer")
    layer.mkdir()
    assert Repository(layer).new(yaml.safe_dump(SPEC), "--init-alembic").code == 0
    (layer / "orders_inbox/handlers/credit.py").write_text(HANDLER.format(field="cents"))
    monkeypatch.syspath_prepend(layer)
    monkeypatch.setenv("DATABASE_URL", str(service.engine.url))
    module = {}
    exec(FUNCTION.text, module)
    return lambda *arguments: module["handler"]({"arguments": list(arguments)}, None)


def payment(cents):
    return json.dumps({"event_id": str(uuid4()), "account_id": 7, "cents": cents})


def deliver(service, body, receives=1):
    """Invoke the consumer's function, and return whether it reports the message as finished."""
    handler = service.modules.transport.sqs_handler("credit", service.sessions, report_batch_item_failures=True)
    event = event_of([Stored(body, {}, None, receives=receives).response()], "credit")
    return not handler(event, None)["batchItemFailures"]


def fail(service, body, times):
    """Deliver a message while the handler fails, and return the last result."""
    with service.engine.begin() as connection:
        connection.execute(text("CREATE TRIGGER bug BEFORE INSERT ON credit BEGIN SELECT RAISE(ABORT, 'bug'); END"))
    results = [deliver(service, body, receives) for receives in range(1, times + 1)]
    with service.engine.begin() as connection:
        connection.execute(text("DROP TRIGGER bug"))
    return results[-1]


def test_the_function_fails_until_it_has_replayed_a_dead_letter(service, command):
    assert fail(service, payment(5), times=2)
    with pytest.raises(RuntimeError, match="1 dead letters"):
        command("dead-letters", "check")
    with pytest.raises(RuntimeError, match=r"Nothing was changed\. Pass --yes"):
        command("dead-letters", "drop", "--consumer", "credit")

    _, payload, _ = INVOCATION.text.split("'")
    assert "1: handled" in command(*json.loads(payload)["arguments"])
    assert (service.credits(), command("dead-letters", "check")) == ([5], "0 dead letters\n")


def test_replay_clears_the_row_of_a_redriven_message_and_leaves_a_failing_one(service, monkeypatch, capsys):
    redriven, failing = payment(5), payment(9)
    assert not fail(service, redriven, times=1)
    assert not fail(service, failing, times=1)
    assert deliver(service, redriven)  # A redrive restarts the receive count.
    bodies = "SELECT CAST(body AS text) FROM orders_dead_letters ORDER BY id"
    assert service.column(bodies) == [redriven, failing]

    replay = caller(monkeypatch, capsys)(service.package, service.engine.url, "dead-letters", "replay", "--all")
    assert (replay.code, replay.out) == (0, "1: already handled\n")
    assert (service.column(bodies), service.credits()) == ([failing], [5])
