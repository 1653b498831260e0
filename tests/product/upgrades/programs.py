"""Programs written against the released packages. They must run unchanged on every later version."""

import importlib
import inspect
import io
import json
import os
import runpy
import sys
import typing
from contextlib import redirect_stdout, suppress
from datetime import UTC, datetime
from decimal import Decimal

import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from tests.support.forks import call


def run(program, folder, url, *arguments):
    """Run `program` in a new process, on the package in `folder`.

    That process imports the program's module. Do not define one in a test module, whose imports take a second.
    """
    return call(_run, program, str(folder), url.render_as_string(hide_password=False), arguments)


def _run(program, folder, url, arguments):
    sys.dont_write_bytecode = True
    sys.path.insert(0, folder)
    return program(importlib.import_module("orders_inbox"), sessionmaker(sa.create_engine(url)), *arguments)


def _key(inbox, message_id):
    has_tenant = "tenant" in inspect.signature(inbox.MessageKey).parameters
    return inbox.MessageKey(message_id=message_id, **({"tenant": "acme"} if has_tenant else {}))


def deliver(inbox, sessions, *message_ids):
    """Deliver messages, and return the ids of those that reached the handler."""
    calls = importlib.import_module("orders_inbox.handlers.credit").CALLS
    for message_id in message_ids:
        message = {"id": message_id}
        outcome = inbox.consume_credit(sessions, _key(inbox, message_id), message).outcome
        assert outcome is (inbox.Outcome.PROCESSED if message in calls else inbox.Outcome.DUPLICATE), outcome
    with sessions() as session:
        assert {marker.message_id for marker in session.scalars(sa.select(inbox.Marker))} >= set(message_ids)
    return [message["id"] for message in calls]


def deliver_in_own_transaction(inbox, sessions, *message_ids):
    """Deduplicate messages in one transaction of the caller, and return the ids of the new ones."""
    new_ids = []
    with sessions.begin() as session:
        with suppress(ValueError), inbox.deduplicate_credit(session, _key(inbox, "failing")) as is_new:
            assert is_new
            raise ValueError("failed")
        for message_id in message_ids:
            with inbox.deduplicate_credit(session, _key(inbox, message_id)) as is_new:
                if is_new:
                    new_ids.append(message_id)
    assert inbox.purge(sessions).rows == 0
    return new_ids


def deliver_with_event_type(inbox, sessions, event_type, *message_ids):
    """Deliver messages with a value for the extra column, in either mode, and return the ids of the new ones."""
    new_ids = []
    for message_id in message_ids:
        key = inbox.MessageKey(message_id=message_id, event_type=event_type)
        if hasattr(inbox, "consume_credit"):
            is_new = inbox.consume_credit(sessions, key, {"id": message_id}).outcome is inbox.Outcome.PROCESSED
        else:
            with sessions.begin() as session:
                is_new = inbox.claim_credit(session, key)
        if is_new:
            new_ids.append(message_id)
    return new_ids


def deliver_listed_messages(inbox, sessions, name):
    """Deliver each message that the consumer lists. Return the class names of those that reached the handler."""
    messages = {
        f"{name} credited": inbox.Credited(amount=Decimal("19.99"), note=None),
        f"{name} reversed": inbox.Reversed(credits=[1, 2]),
    }
    for message_id, message in messages.items():
        inbox.consume_credit(sessions, _key(inbox, message_id), message)
    return [type(message).__name__ for message in importlib.import_module("orders_inbox.handlers.credit").CALLS]


def message_fields(inbox, _sessions):
    """Describe the field types of each message that `consume_credit` accepts."""
    accepted = typing.get_args(typing.get_type_hints(inbox.consume_credit)["message"])
    assert set(accepted) == {inbox.Credited, inbox.Reversed}, accepted
    return {message.__name__: str(typing.get_type_hints(message)) for message in accepted}


def stored_event_types(inbox, sessions):
    """Return the extra column's value for each message id."""
    with sessions() as session:
        return {marker.message_id: marker.event_type for marker in session.scalars(sa.select(inbox.Marker))}


def post(inbox, sessions, events, failing=()):
    """Post a batch to the webhook. Return the status, and the events that were applied."""
    import flask

    handler = importlib.import_module("orders_inbox.handlers.credit")
    handler.CALLS = _FailingCalls(failing)
    app = flask.Flask(__name__)
    app.register_blueprint(importlib.import_module("orders_inbox.transport").webhooks(sessions))
    return app.test_client().post("/credit", json={"events": events}).status_code, list(handler.CALLS)


class _FailingCalls(list):
    """Makes a recorded handler, which appends each message to a list, fail for some messages."""

    def __init__(self, failing):
        self.failing = failing

    def append(self, message):
        if message in self.failing:
            raise ValueError("failed")
        super().append(message)


def replay_all(inbox, sessions):
    """Replay the dead letters. Return the exit code, and the messages that were applied."""
    code = command(sessions, "dead-letters", "replay", "--all")
    return code, importlib.import_module("orders_inbox.handlers.credit").CALLS


def stored_letters(inbox, sessions):
    """List the state and the body of each row in the dead-letter table. An item that shares its body has None."""
    with sessions() as session:
        rows = session.scalars(sa.select(inbox.models.DeadLetter).order_by(inbox.models.DeadLetter.id))
        return [(row.state, json.loads(row.body or "null")) for row in rows]


def store_rows(inbox, sessions, name):
    """Store a result, a version, a failing and a dead letter, and an open claim. Return its idempotency key."""
    key = _key(inbox, name)
    inbox.consume_billing(sessions, key, inbox.OrderChanged(order_id=name, version=5))
    inbox.consume_shipping(sessions, key, inbox.OrderChanged(order_id=name, version=5))
    assert [_fail(inbox, sessions, f"{name} {state}") for state in ("failing", "dead", "dead")] == [False, False, True]
    with suppress(SystemExit):
        inbox.consume_email(sessions, key, {"crash": True})
    ((idempotency_key, _),) = inbox.handlers.email.CALLS
    return idempotency_key


def _fail(inbox, sessions, message_id):
    body = json.dumps({"id": message_id}).encode()
    return inbox.record_failure(sessions, "credit", _key(inbox, message_id), body, {}, ValueError("failed")).dead


def _unfinished_outcome(inbox, consume, *arguments):
    """Return an outcome that must not be acknowledged. Packages before 0.23 return it, and later ones raise it."""
    if not hasattr(inbox, "Unfinished"):
        return consume(*arguments).outcome
    try:
        handled = consume(*arguments)
    except inbox.Unfinished as unfinished:
        return unfinished.outcome
    raise AssertionError(f"the call returned {handled}")


def use_rows(inbox, sessions, name, idempotency_key, shares_count=True):
    """Check that every row from `store_rows` has its effect."""
    outcomes = inbox.Outcome
    key = _key(inbox, name)
    older, same, newer = (inbox.OrderChanged(order_id=name, version=version) for version in (4, 5, 6))
    outcome, result, _ = inbox.consume_billing(sessions, key, same)
    assert (outcome, result) == (outcomes.DUPLICATE, inbox.Invoice(number=5))
    assert _unfinished_outcome(inbox, inbox.consume_billing, sessions, key, newer) is outcomes.MISMATCH

    assert inbox.consume_shipping(sessions, _key(inbox, f"{name} older"), older).outcome is outcomes.OUTDATED
    assert inbox.consume_shipping(sessions, _key(inbox, f"{name} newer"), newer).outcome is outcomes.PROCESSED

    assert _unfinished_outcome(inbox, inbox.consume_email, sessions, key, {}) is outcomes.IN_PROGRESS
    with sessions.begin() as session:
        claim = sa.update(inbox.Marker).filter_by(message_id=name, consumer="email")
        session.execute(claim.values(leased_until=datetime(2020, 1, 1, tzinfo=UTC)))
    assert inbox.consume_email(sessions, key, {}).outcome is outcomes.PROCESSED
    attempts = inbox.handlers.email.CALLS
    assert attempts == [(idempotency_key, 2)], attempts

    if not shares_count:
        # Released code looks for a row by the key alone, so it counts in a second row.
        assert not _fail(inbox, sessions, f"{name} failing")
    assert _fail(inbox, sessions, f"{name} failing"), "the stored failure was not counted"
    assert command(sessions, "dead-letters", "replay", "--all") == 0
    if not shares_count:
        with sessions() as session:
            first_row = session.scalars(sa.select(inbox.models.DeadLetter.id)).one()
        assert command(sessions, "dead-letters", "replay", str(first_row)) == 0
    assert sorted(message["id"] for message in inbox.handlers.credit.CALLS) == [f"{name} dead", f"{name} failing"]
    with sessions() as session:
        assert session.scalars(sa.select(inbox.models.DeadLetter)).all() == []
    assert [command(sessions, action) for action in ("stats", "sweep", "purge")] == [0, 0, 0]


def leave_messages_waiting(inbox, sessions):
    """Leave a failed message, its successor and a message without a key in the outbox. Return the failed attempt."""
    attempts = []

    def refuse(message):
        attempts.append(message._asdict())
        raise ConnectionError("refused")

    with sessions.begin() as session:
        inbox.publish(session, inbox.messages.Credited(account="a", amount=1), headers={"trace": "t-1"})
    assert inbox.outbox.relay_once(sessions, refuse) == 0
    with sessions.begin() as session:
        # The real delay could end before the next program starts.
        session.execute(sa.update(inbox.models.OutboxRow).values(retry_at=datetime(2100, 1, 1, tzinfo=UTC)))
        inbox.publish(session, inbox.messages.Credited(account="a", amount=2))
        inbox.publish(session, inbox.messages.Noted(note="5 €"))
    return attempts[-1]


def leave_traced_messages_waiting(inbox, sessions):
    """Do the same during a trace that has baggage."""
    from opentelemetry import baggage, context, trace

    span = trace.NonRecordingSpan(trace.SpanContext(trace_id=1, span_id=2, is_remote=False))
    context.attach(baggage.set_baggage("tenant", "north", trace.set_span_in_context(span)))
    return leave_messages_waiting(inbox, sessions)


def relay_waiting_messages(inbox, sessions, failed_attempt):
    """Check that the rows from `leave_messages_waiting` are sent once, unchanged and in order."""
    row = inbox.models.OutboxRow
    sent = []
    assert inbox.outbox.relay_once(sessions, sent.append) == 1, "only the message without a key is ready"
    with sessions.begin() as session:
        failed = sa.update(row).filter_by(seq=failed_attempt["seq"])
        session.execute(failed.values(retry_at=datetime(2020, 1, 1, tzinfo=UTC)))
    assert inbox.outbox.relay_once(sessions, sent.append) == 2
    assert [(message.to, message.key, message.type, message.fields()) for message in sent] == [
        ("notes", None, "Noted", {"note": "5 €"}),
        ("credits", "a", "Credited", {"account": "a", "amount": 1}),
        ("credits", "a", "Credited", {"account": "a", "amount": 2}),
    ], sent
    assert sent[1]._asdict() == failed_attempt | {"attempts": failed_attempt["attempts"] + 1}, sent[1]
    with sessions() as session:
        assert session.scalars(sa.select(row)).all() == []
    assert command(sessions, "outbox", "status") == 0


def _credited_model():
    return importlib.import_module("contracts").Credited(
        account="a", amount=Decimal("19.90"), bookedAt=datetime(2020, 1, 1, tzinfo=UTC), receipt="5 €".encode()
    )


def leave_model_waiting(inbox, sessions):
    """Leave an instance of the application's Pydantic model in the outbox."""
    with sessions.begin() as session:
        inbox.publish(session, _credited_model())


def relay_waiting_model(inbox, sessions):
    """Check that the row from `leave_model_waiting` is sent once, and can be read as the model. Return its body."""
    sent = []
    assert [inbox.outbox.relay_once(sessions, sent.append) for _ in range(2)] == [1, 0]
    (message,) = sent
    assert (message.to, message.key, message.type) == ("credits", "a", "Credited"), message
    assert inbox.messages.Credited.model_validate_json(message.body) == _credited_model(), message
    return message.body


def publish_values(inbox, sessions, message_id, values):
    """Leave a Pydantic model with untyped values in the outbox."""
    with sessions.begin() as session:
        inbox.publish(session, importlib.import_module("contracts").Measured(id=message_id, values=values))


def relay_values_to_webhook(inbox, sessions):
    """Post the rows from `publish_values` to the inbox's own webhook. Return the values that reached the handler."""
    sent = []
    inbox.outbox.relay_once(sessions, sent.append)
    status, applied = post(inbox, sessions, [json.loads(message.body) for message in sent])
    assert status == 204, status
    return [message.values for message in applied]


def store_errors(inbox, sessions, release):
    """Store a failure for each of several exceptions, and return the summary's count of each error."""
    errors = [
        inbox.AtomicityError("the handler committed"),
        inbox.RefusedWithoutMarker("no marker"),
        importlib.import_module("orders_inbox.decoding").Undecodable("not JSON"),
        inbox.external.LeaseLost("the lease has expired"),
        inbox.PermanentFailure("no such account"),
    ]
    for number, error in enumerate(errors):
        inbox.record_failure(sessions, "credit", inbox.MessageKey(message_id=f"{release} {number}"), b"{}", {}, error)
    with redirect_stdout(io.StringIO()) as output:
        assert command(sessions, "dead-letters", "summary", "--json") == 0
    return {row["error"]: row["dead"] + row["failing"] for row in json.loads(output.getvalue())}


def command(sessions, *arguments):
    os.environ["DATABASE_URL"] = sessions.kw["bind"].url.render_as_string(hide_password=False)
    sys.argv[1:] = arguments
    try:
        runpy.run_module("orders_inbox", run_name="__main__")
    except SystemExit as stop:
        return stop.code
    return 0
