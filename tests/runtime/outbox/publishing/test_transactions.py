"""A message is in the outbox if and only if the work that published it is committed."""

import json
from contextlib import nullcontext, suppress
from functools import partial

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import Session, scoped_session

from tests.runtime.outbox.publishing.conftest import Account, Base, Rejected
from tests.support.command_line import caller


def test_a_handler_publishes_once_despite_a_failure_and_a_duplicate(open_shop, engine_url):
    shop = open_shop("outbox", engine_url)
    ids = []

    def handle(session, message):
        ids.append(shop.publish(session, message.amount))
        if len(ids) == 1:
            raise Rejected

    shop.set_handler("credit", handle)
    delivery = (shop.sessions, shop.new_key(), shop.paid(5))
    with pytest.raises(Rejected):
        shop.package.consume_credit(*delivery)
    for outcome in ("PROCESSED", "DUPLICATE"):
        assert shop.package.consume_credit(*delivery).outcome.name == outcome

    [row] = shop.rows()
    assert (row.id, row.aggregatetype, row.aggregateid, row.type) == (str(ids[1]), "credits", "a", "Credited")
    assert (row.payload, row.headers) == ('{"account":"a","amount":5}', None)


def test_a_batch_publishes_once_for_each_processed_message(open_shop, engine_url):
    shop = open_shop("outbox", engine_url)

    def handle(session, message):
        shop.publish(session, message.amount)
        if message.amount == 3:
            raise Rejected

    shop.set_handler("report", handle)
    batch = [(shop.new_key(), shop.paid(amount)) for amount in (1, 2, 3, 4)]
    for _ in range(2):
        shop.package.consume_report_batch(shop.sessions, batch)
        assert shop.amounts() == [1, 2, 4]


@pytest.mark.parametrize("in_service", [False, True])
def test_a_message_that_a_callback_does_not_commit_is_logged(open_shop, caplog, in_service):
    shop = open_shop("outbox")
    enter = partial(shop.package.service_session, factory=Session) if in_service else nullcontext

    def handle(session, _message):
        def forgetful():
            with enter(session) as current:
                shop.publish(current, 1)

        def careful():
            with enter(session) as current:
                shop.publish(current, 2)
            session.commit()

        shop.package.after_commit(session, forgetful)
        shop.package.after_commit(session, careful)

    shop.set_handler("credit", handle)
    shop.package.consume_credit(shop.sessions, shop.new_key(), shop.paid(5))
    assert shop.amounts() == [2]
    (message,) = caplog.messages
    assert "forgetful called publish but did not commit" in message


def test_a_replayed_dead_letter_publishes_once(open_shop, monkeypatch, capsys):
    pytest.importorskip("pika")
    shop = open_shop("outbox")

    def handle(session, message):
        shop.publish(session, message.amount)

    shop.set_handler("credit", handle)
    key = shop.new_key()
    body = json.dumps({"account": "a", "amount": 5}).encode()
    headers = {"message_id": str(key.message_id)}
    shop.package.record_failure(shop.sessions, "credit", key, body, headers, shop.package.PermanentFailure())

    replay = caller(monkeypatch, capsys)(shop.package, shop.engine.url, "dead-letters", "replay", "--all")

    assert replay.code == 0, replay
    assert shop.package.consume_credit(shop.sessions, key, shop.paid(5)).outcome.name == "DUPLICATE"
    assert shop.amounts() == [5]


def test_application_code_flushes_and_then_sends_one_statement(open_shop, engine_url):
    shop = open_shop("outbox", engine_url)
    with shop.sessions(autoflush=False) as session:
        session.add(Account(name="a"))
        shop.publish(session, 1)
        assert [sql.split()[2].strip('"`') for sql in shop.statements] == ["accounts", "outbox_outbox"]
        session.rollback()
        shop.publish(session, 2)
        with suppress(Rejected), session.begin_nested():
            shop.publish(session, 3)
            raise Rejected
        assert shop.amounts() == []
        session.commit()
    assert shop.amounts() == [2]


def test_a_callers_block_publishes_with_its_marker(open_shop):
    shop = open_shop("outbox_caller")
    session = scoped_session(shop.sessions)
    key = shop.new_key()
    for attempt in (1, 2, 3):
        with suppress(Rejected), shop.package.deduplicate_credit(session, key) as is_new:
            if is_new:
                shop.publish(session, attempt)
            if attempt == 1:
                raise Rejected
        session.commit()
    session.remove()
    assert shop.amounts() == [2]


def publish_in_service(shop, session):
    """Commit the amount 1, roll back 2, and leave 3 uncommitted."""
    with shop.package.service_session(session, Session) as inner:
        shop.publish(inner, 1)
        inner.commit()
        shop.publish(inner, 2)
        inner.rollback()
        shop.publish(inner, 3)


def test_a_service_that_commits_publishes_with_the_delivery(open_shop, engine_url):
    shop = open_shop("outbox", engine_url)

    def handle(session, message):
        publish_in_service(shop, session)
        if message.amount < 0:
            raise Rejected

    shop.set_handler("credit", handle)
    with pytest.raises(Rejected):
        shop.package.consume_credit(shop.sessions, shop.new_key(), shop.paid(-1))
    assert shop.amounts() == []
    shop.package.consume_credit(shop.sessions, shop.new_key(), shop.paid(1))
    assert shop.amounts() == [1, 3]


def test_a_service_that_commits_publishes_with_the_callers_transaction(open_shop):
    shop = open_shop("outbox_caller")
    shop.sessions.configure(bind=None, binds={shop.package.Marker: shop.engine})
    session = scoped_session(shop.sessions)
    for end, expected in ((session.rollback, []), (session.commit, [1, 3])):
        with shop.package.deduplicate_credit(session, shop.new_key()):
            publish_in_service(shop, session)
        end()
        assert shop.amounts() == expected
    session.remove()


def test_the_outbox_shares_the_markers_bind(open_shop):
    shop = open_shop("outbox_caller")
    with Session(create_engine("sqlite://"), binds={shop.package.Marker: shop.engine}) as session, session.begin():
        shop.publish(session, 1)
    with Session(binds={Base: shop.engine}) as session, pytest.raises(shop.package.AtomicityError, match="`binds`"):
        shop.publish(session, 2)
    assert shop.amounts() == [1]


def test_an_autocommit_engine_is_rejected_before_the_flush(open_shop, engine_url):
    shop = open_shop("outbox", engine_url)
    with Session(shop.engine.execution_options(isolation_level="AUTOCOMMIT")) as session:
        session.add(Account(name="a"))
        with pytest.raises(shop.package.AtomicityError, match="AUTOCOMMIT"):
            shop.publish(session, 1)
    assert shop.statements == []


def test_zope_commits_a_transaction_that_only_publishes(open_shop):
    manager = pytest.importorskip("transaction").TransactionManager(explicit=True)
    shop = open_shop("outbox_caller")
    pytest.importorskip("zope.sqlalchemy").register(shop.sessions, transaction_manager=manager)
    with manager:
        shop.publish(shop.sessions(), 1)
    assert shop.amounts() == [1]
