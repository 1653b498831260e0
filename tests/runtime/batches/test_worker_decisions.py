"""The worker logs every error, and acknowledges a message only if it is applied or stored."""

import json
import logging
from importlib import import_module

import pytest
from sqlalchemy import event, select
from sqlalchemy.orm import sessionmaker

from tests.runtime.batches.accounts import Account, reset
from tests.runtime.batches.handlers import commit_for_good, only
from tests.runtime.batches.shop import apply

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mariadb]
key: {message_id: string(100)}
consumers: {credit: {batch: each}, cached: {fast_path: true}}
broker: {kind: rabbitmq, client: pika, lock_duration: 30m, max_deliveries: 5}
"""
WITH_TABLE = SPEC + "dead_letters: true\n"
BOTH = pytest.mark.parametrize("spec", [SPEC, WITH_TABLE], ids=["queue", "table"])


def decide(shop, messages, handler=apply, *, engine=None, consumer="credit"):
    deliveries = import_module(f"{shop.package.__name__}.deliveries")
    handlers = import_module(f"{shop.package.__name__}.handlers.{consumer}")
    handlers.handle = lambda session, message: handler(session, message["id"])
    batch = [shop.package.decoding.Delivery(json.dumps({"id": id_}).encode(), {"message_id": id_}) for id_ in messages]
    decisions = deliveries.handle_all(sessionmaker(engine or shop.engine), consumer, batch)
    return [decision.action.name for decision in decisions]


def stored(shop):
    letter = shop.package.models.DeadLetter
    with shop.engine.connect() as connection:
        states = {
            json.loads(body)["id"]: state for body, state in connection.execute(select(letter.body, letter.state))
        }
    return {message: state for message, state in states.items() if message.startswith(shop.batch)}


def logged(caplog, level):
    return "\n".join(record.getMessage() for record in caplog.records if record.levelno == level)


@BOTH
@pytest.mark.parametrize("on", ["mariadb"])
def test_messages_whose_markers_a_handler_committed_are_dead_lettered(shop_on, on, spec, caplog):
    def commit_and_fail(session, message):
        commit_for_good(session)
        raise LookupError

    shop = shop_on(on, spec=spec)
    done, *messages = shop.messages(5)
    decide(shop, [done])
    actions = decide(shop, [done, *messages], only(commit_and_fail, 1))
    if spec == WITH_TABLE:
        assert actions == ["ACKNOWLEDGE"] * 5
        assert stored(shop) == dict.fromkeys(messages, "dead")
    else:
        assert actions == ["ACKNOWLEDGE"] + ["DEAD_LETTER"] * 4
    assert all(message in logged(caplog, logging.ERROR) for message in messages)


@pytest.mark.tier("slow")
def test_a_failed_flush_after_an_escaped_commit_loses_no_other_message(shop_on):
    shop = shop_on("mariadb", spec=SPEC)
    reset(shop)

    def commit_and_conflict(session, message):
        apply(session, message)
        session.connection().connection.dbapi_connection.commit()
        session.add(Account(id=0, balance=0))

    messages = shop.messages(3)
    assert decide(shop, messages, only(commit_and_conflict, 0)) == ["DEAD_LETTER", "ACKNOWLEDGE", "ACKNOWLEDGE"]
    assert [shop.credits[message] for message in messages[1:]] == [1, 1]


def test_an_error_that_does_not_recur_is_logged(shop_on, caplog):
    shop = shop_on("sqlite", spec=SPEC)
    messages = shop.messages(3)
    errors = [LookupError("only once")]

    def fail_once(session, message):
        if errors:
            raise errors.pop()
        apply(session, message)

    assert decide(shop, messages, only(fail_once, 1)) == ["ACKNOWLEDGE"] * 3
    assert shop.processed_exactly(messages)
    assert "LookupError: only once" in logged(caplog, logging.WARNING)


def test_a_failed_fast_path_is_logged_without_parameters(shop_on, caplog):
    shop = shop_on("sqlite", spec=SPEC)
    engine = shop.engine.execution_options()
    messages = shop.messages(1)

    @event.listens_for(engine, "before_cursor_execute", retval=True)
    def break_lookup(connection, cursor, sql, parameters, *_):
        return sql.replace("SELECT", "SELECT missing(),"), parameters

    assert decide(shop, messages, engine=engine, consumer="cached") == ["ACKNOWLEDGE"]
    assert shop.processed_exactly(messages)
    assert "no such function" in logged(caplog, logging.WARNING)
    assert messages[0] not in logged(caplog, logging.WARNING)


@BOTH
def test_a_misconfigured_engine_dead_letters_nothing(shop_on, spec, caplog):
    shop = shop_on("sqlite", spec=spec)
    engine = shop.engine.execution_options(isolation_level="AUTOCOMMIT")
    assert decide(shop, shop.messages(2), engine=engine) == ["BACK_OFF"] * 2
    assert "AUTOCOMMIT" in logged(caplog, logging.ERROR)
    if spec == WITH_TABLE:
        assert stored(shop) == {}
