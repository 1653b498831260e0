"""If `consume_*` returns, the message can be acknowledged. For any other outcome, it raises `Unfinished`."""

import pickle
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import pytest
from sqlalchemy import update
from sqlalchemy.orm import sessionmaker

from tests.runtime.dead_letters.documented_loop import deliver as documented_loop
from tests.runtime.dead_letters.harness import SPEC, Harness, fail
from tests.support.databases import database
from tests.support.generated import ROOT, generated

BASE = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
messages: {Credit: {account: text, amount: int}}
"""
LETTERS = "dead_letters: {max_failures: 3}\n"
COMPARED = BASE + "consumers: {credit: {handles: Credit, fingerprint: [amount]}}\n"
EXTERNAL = BASE + "consumers: {mail: {effect: external, lease: 60s}}\nbroker: {kind: none}\n"


class Crash(BaseException):
    """Ends a delivery without releasing its claim."""


def crash(harness):
    with pytest.raises(Crash):
        harness.consume("mail", Mock(side_effect=Crash))


def change_claim(harness, **values):
    marker = harness.package.Marker
    with harness.engine.begin() as connection:
        connection.execute(update(marker).where(marker.message_id == harness.id).values(values))


def unfinished(harness, consumer, handler=None):
    with pytest.raises(harness.package.Unfinished) as raised:
        harness.consume(consumer, handler)
    return raised.value


def leased(harness):
    crash(harness)
    return unfinished(harness, "mail")


def parked(harness):
    crash(harness)
    change_claim(harness, leased_until=datetime(2020, 1, 1, tzinfo=UTC))
    return unfinished(harness, "mail")


def mismatch(harness):
    harness.consume("credit", None)
    harness.amount = 2
    return unfinished(harness, "credit")


def test_a_crashed_workers_message_is_not_acknowledged_before_its_effect(harness):
    error = leased(harness)
    assert error.outcome.name == "IN_PROGRESS"
    assert timedelta(seconds=30) < error.retry_after <= timedelta(seconds=61)
    assert re.search(r"Do not acknowledge it\. Redeliver it in \d\d s", str(error))
    assert harness.package.classify(error).name == "TRANSIENT"
    # More deliveries than `max_failures`, of which none is counted.
    assert [harness.deliver("mail", redelivered=True) for _ in range(4)] == ["again"] * 4
    assert harness.letters == []

    change_claim(harness, leased_until=None)  # as `release` does
    send = Mock(return_value=None)
    assert [harness.deliver("mail", send) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert send.call_count == 1


@pytest.mark.parametrize(("consumer", "cause"), [("mail", parked), ("credit", mismatch)])
def test_an_outcome_that_a_retry_cannot_change_is_dead_at_once(harness, consumer, cause):
    error = cause(harness)
    assert (error.outcome.value, error.retry_after) == (cause.__name__, None)
    assert "Dead-letter the message" in str(error)
    assert harness.package.classify(error).name == "OTHER"
    assert harness.record(error, consumer).dead
    assert harness.letter == (1, "dead", cause.__name__)


@pytest.mark.parametrize("state", ["in progress", "parked"])
def test_a_lost_lease_raises_while_the_message_is_not_done(harness, state):
    ends = datetime.now(UTC) + timedelta(hours=1 if state == "in progress" else -1)
    error = unfinished(harness, "mail", lambda *_: change_claim(harness, token="other", state=state, leased_until=ends))
    assert error.outcome.name == "LEASE_LOST"
    assert (error.retry_after == timedelta(0)) == (state == "parked")
    assert harness.package.classify(error).name == "TRANSIENT"
    assert not harness.record(error, "mail").dead
    assert harness.letters == []


def test_a_lost_lease_returns_once_the_message_is_done(harness):
    handled = harness.consume("mail", lambda *_: change_claim(harness, token="other", state="done"))
    assert (handled.outcome.name, handled.retry_after) == ("LEASE_LOST", None)


def test_a_natural_consumer_always_returns(harness):
    assert [harness.consume("search", None).outcome.name for _ in range(2)] == ["PROCESSED"] * 2


def test_an_outdated_message_returns(tmp_path):
    ordered = COMPARED.replace("[amount]", "[amount], ignore_older: {entity: account, version: amount, carries: state}")
    package = generated(ordered + LETTERS)
    with database("sqlite", package, tmp_path) as engine:
        ends = [Harness(package, engine, amount=amount).consume("credit", None) for amount in (2, 1)]
    assert [handled.outcome.name for handled in ends] == ["PROCESSED", "OUTDATED"]


@pytest.mark.parametrize("cause", [leased, parked])
def test_a_transactional_consumer_raises_for_a_claim_of_its_external_past(harness_on, cause):
    harness = harness_on("sqlite")
    expected = cause(harness).outcome
    change_claim(harness, consumer="credit")
    assert unfinished(harness, "credit").outcome is expected
    assert harness.effects == 0


def test_the_documented_loop_does_not_count_a_live_lease(harness_on):
    harness = harness_on("sqlite")
    crash(harness)
    change_claim(harness, consumer="credit")
    assert [documented_loop(harness, fail, redelivered=True) for _ in range(4)] == [False] * 4
    assert harness.letters == []


def test_the_references_example_answers_the_broker(harness_on):
    page = (ROOT / "docs/api.md").read_text(encoding="utf-8")
    (code,) = re.findall(r"```python\n(from orders_inbox import Unfinished.*?)```", page, re.DOTALL)

    def answer(harness):
        harness.set_handler("mail", harness.apply)
        names = {"sessions": sessionmaker(harness.engine), "key": harness.key, "message": None, "delivery": Mock()}
        exec(code.replace("orders_inbox", harness.package.__name__).replace("_card", "_mail"), names)
        return [name for name, *_ in names["delivery"].method_calls]

    new, claimed, unknown = (harness_on("sqlite") for _ in range(3))
    leased(claimed)
    parked(unknown)
    assert [answer(harness) for harness in (new, claimed, unknown)] == [["acknowledge"], ["redeliver"], ["dead_letter"]]


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("inner_package", ["same", "other", "other with the same runtime"])
@pytest.mark.parametrize(("consumer", "cause"), [("mail", leased), ("credit", mismatch)])
@pytest.mark.combine("inner_package", "consumer")
def test_the_outcome_of_a_handlers_call_is_a_failure_of_the_handler(harness_on, api, inner_package, consumer, cause):
    outer, inner = harness_on("sqlite", api), harness_on("sqlite")
    if inner_package == "same":
        inner = harness_on("sqlite", api)
    elif inner_package == "other":
        inner.package = generated(SPEC + "telemetry: true\n")
    else:
        library = f"{SPEC}runtime: library\n"
        outer = replace(outer, package=generated(f"{library}api: {api}\n"))
        inner.package = generated(library + "telemetry: true\n")
    inner_error = cause(inner)

    with pytest.raises(Exception, match=inner_error.outcome.name) as raised:
        outer.consume(consumer, Mock(side_effect=inner_error))
    assert not isinstance(raised.value, outer.package.Unfinished)
    assert inner_error in (raised.value, raised.value.__cause__)
    assert outer.package.classify(raised.value).name == "OTHER"
    assert not outer.record(raised.value, consumer).dead
    assert outer.letter == (1, "failing", "failed")


@pytest.mark.parametrize("cause", [leased, parked, mismatch])
def test_it_can_be_pickled(harness_on, cause):
    error = cause(harness_on("sqlite"))
    error.add_note("from a task")
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), str(copy), vars(copy)) == (type(error), str(error), vars(error))


@pytest.mark.parametrize("serializer", ["json", "pickle"])
def test_celerys_result_backend_keeps_its_text(harness_on, serializer):
    celery = pytest.importorskip("celery")
    app = celery.Celery(backend="cache+memory://", broker="memory://", set_as_current=False)
    app.conf.update(result_serializer=serializer, accept_content=[serializer])
    error = leased(harness_on("sqlite"))
    app.backend.mark_as_failure(serializer, error)
    assert str(error) in str(app.AsyncResult(serializer).result)


@pytest.mark.parametrize(
    ("spec", "can_raise"),
    [(BASE + "consumers: [credit]\n" + LETTERS, False), (COMPARED, True), (EXTERNAL, True)],
    ids=["plain", "fingerprint", "external"],
)
def test_only_a_package_that_can_raise_it_has_it(spec, can_raise):
    assert hasattr(generated(spec).consumers, "Unfinished") == can_raise
    assert ("Unfinished" in generated(spec).__all__) == can_raise
