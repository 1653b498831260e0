"""Two copies that differ only in an extra column are one message."""

import json
import logging
from importlib import import_module
from uuid import NAMESPACE_URL, uuid5

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.extra_columns.harness import SPEC, WAYS, Deliverer
from tests.support.databases import database
from tests.support.generated import generated


@pytest.fixture(params=["sqlite", "postgresql", "mysql"])
def engine(request, engine_on):
    return engine_on(request.param)


def copies(inbox):
    first = inbox.key("first")
    return first, inbox.key("second", first.message_id)


@pytest.mark.parametrize("way", ["consume", "standalone claim"])
def test_keys_are_equal(way, engine_on):
    inbox = Deliverer(engine_on("sqlite"), way)
    first, second = copies(inbox)
    assert (first, hash(first), repr(first), first.columns()) == (second, hash(second), repr(second), second.columns())
    assert first == inbox.package.MessageKey(message_id=first.message_id)
    assert first != inbox.key("first")


def test_copies_in_one_batch(engine):
    inbox = Deliverer(engine, "batch")
    others = [inbox.key("other", f"{start}{inbox.key('').message_id}") for start in "!~"]
    first, second = copies(inbox)
    assert inbox.deliver(others[0], first, second, others[1]) == [True, True, False, True]
    assert inbox.stored(first, *others) == ["first", "other", "other"]


@pytest.mark.parametrize("way", ["claim", "standalone claim"])
def test_second_claim_in_one_transaction_is_recognized(way, engine):
    inbox = Deliverer(engine, way)
    first, second = copies(inbox)
    with Session(engine) as session:
        assert inbox.package.claim_credit(session, first)
        with pytest.raises(inbox.package.AtomicityError, match="already claimed"):
            inbox.package.claim_credit(session, second)


def test_retry_of_an_external_effect_keeps_the_idempotency_key_and_the_value(engine):
    inbox = Deliverer(engine, "external")
    package, sessions, seen = inbox.package, sessionmaker(engine), []
    first, second = copies(inbox)

    def handle(message, claim):
        seen.append(claim.idempotency_key)
        if len(seen) == 1:
            raise package.NotApplied

    inbox.handle_with("mail", handle)
    with pytest.raises(package.NotApplied):
        package.consume_mail(sessions, first, {})
    assert package.consume_mail(sessions, second, {}).outcome.name == "PROCESSED"
    # The stored key would hide a difference, so also compute it for the second copy.
    assert seen == [package.Claim(sessions, "mail", second).idempotency_key] * 2
    assert inbox.stored(first) == ["first"]


def test_copies_publish_one_message_with_the_same_id(tmp_path):
    spec = SPEC + WAYS["claim"] + "messages: {Paid: {}}\noutbox: {broker: own, publishes: {Paid: {to: paid}}}\n"
    package = generated(spec)
    first, second = (package.MessageKey(message_id="a", event_type=value) for value in ("first", "second"))
    with database("sqlite", package, tmp_path) as engine:
        for key in (first, second):
            with Session(engine) as session, session.begin():
                if package.claim_credit(session, key):
                    package.publish(session, package.Paid(), message_id=uuid5(NAMESPACE_URL, str(key)))
        with engine.connect() as connection:
            published = connection.scalars(sa.select(package.Marker.metadata.tables["orders_outbox"].c.id)).all()
    assert published == [str(uuid5(NAMESPACE_URL, str(second)))]


def test_telemetry_logs_only_the_identity(engine_on, caplog):
    inbox = Deliverer(engine_on("sqlite"), "consume")
    key = inbox.key("secret")
    with caplog.at_level(logging.INFO):
        inbox.deliver(key)
    (record,) = (record for record in caplog.records if hasattr(record, "key"))
    assert record.key == {"message_id": key.message_id}
    assert "secret" not in record.getMessage()


def test_why_shows_the_values(engine, capsys, monkeypatch):
    inbox = Deliverer(engine, "consume")
    key = inbox.key("Zürich\x1b[2J")
    inbox.deliver(key)
    main = import_module(f"{inbox.package.__name__}.__main__").main
    arguments = ["why", key.message_id, "--consumer=credit", f"--url={engine.url.render_as_string(False)}"]
    monkeypatch.setattr("sys.argv", ["inbox", *arguments])
    main()
    assert capsys.readouterr().out.endswith(" Stored with Source Class=NULL, event_type='Zürich\\x1b[2J'.\n")
    monkeypatch.setattr("sys.argv", ["inbox", *arguments, "--json"])
    main()
    (summary,) = json.loads(capsys.readouterr().out)
    assert summary["extra_columns"] == {"Source Class": None, "event_type": "Zürich\x1b[2J"}
