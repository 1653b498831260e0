"""Claims combined with transactional consumers, batches, stored results and accepted payloads."""

from importlib import import_module

import pytest
from sqlalchemy.orm import sessionmaker

from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.external_effects.harness import ExternalInbox, Ledger
from tests.runtime.external_effects.open_claims import failing
from tests.support.databases import database
from tests.support.features import run_batch
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mariadb]
key: {message_id: string(100)}
messages: {Note: {text: text}}
consumers:
  credit: {batch: each}
  mail: {effect: external, lease: 1m, handles: Note, fingerprint: all, result: Note}
broker: {kind: none}
dead_letters: {max_failures: 3}
retention: 30d
"""


@pytest.fixture(params=["sqlite", "postgresql", "mariadb"])
def shop(request, tmp_path):
    package = generated(SPEC)
    with skip_without_server(), database(request.param, package, tmp_path) as engine:
        yield ExternalInbox(package, engine, Ledger(tmp_path / "ledger"))


def send(shop, message_id, text, handler, noted=None):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(import_module(f"{shop.package.__name__}.handlers.mail"), "handle", handler)
        note = shop.package.Note(text=text)
        return shop.package.consume_mail(sessionmaker(shop.engine), shop.key(message_id), note, noted)


def send_and_fail(shop, message_id, text, error, noted=None):
    def fail(message, claim):
        shop.work(message_id, claim)
        raise error

    with pytest.raises(error):
        send(shop, message_id, text, fail, noted)


@pytest.mark.parametrize("error", ["NotApplied", "PermanentFailure"])
def test_a_transaction_takes_over_a_released_claim(inbox, error):
    def consume(handler):
        sessions = sessionmaker(inbox.engine)
        return inbox.package.runtime.consume(sessions, "park", inbox.key("a"), None, handler).outcome.name

    inbox.outcome_of("park", "a", failing(inbox, getattr(inbox.package, error)()))
    with pytest.raises(ZeroDivisionError):
        consume(lambda session, message: 1 / 0)
    assert inbox.state("a") == "in progress"
    assert [consume(lambda session, message: None) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]


def test_a_batch_takes_over_only_released_claims(shop):
    send_and_fail(shop, "b", "", shop.package.NotApplied)
    send_and_fail(shop, "c", "", TimeoutError)
    applied = []
    deliveries = [(shop.key(name), name) for name in "abcd"]
    results = run_batch(
        shop.package, sessionmaker(shop.engine), "mail", deliveries, lambda _, name: applied.append(name)
    )
    assert [handled.outcome.name for handled in results] == ["PROCESSED", "PROCESSED", "PARKED", "PROCESSED"]
    assert applied == ["a", "b", "d"]


def test_a_result_that_is_too_long_does_not_repeat_the_effect(shop, caplog):
    text = "я" * 10_001
    first, second = (send(shop, "a", text, lambda message, claim: message) for _ in range(2))
    assert (first.outcome.name, first.result.text) == ("PROCESSED", text)
    assert (second.outcome.name, second.result) == ("DUPLICATE", None)
    assert "completing without a result" in caplog.text


def test_an_accepted_payload_gets_its_own_claim_which_is_swept(shop):
    send(shop, "a", "misspelled", lambda message, claim: shop.work("a", claim) or message)
    with pytest.raises(shop.package.Unfinished, match="MISMATCH"):
        send(shop, "a", "corrected", None)
    accepted = shop.package.Failure(1, True, bytes(32), accepted=True)
    send_and_fail(shop, "a", "corrected", KeyboardInterrupt, accepted)
    assert len(set(shop.ledger.keys("a"))) == 2
    shop.age("a")
    assert shop.sweep() == (1, 0, 0)
