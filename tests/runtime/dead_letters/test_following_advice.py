"""Following the printed advice applies each message once, for every consumer."""

import shlex
from importlib import import_module

import pytest
from sqlalchemy import delete, select
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.dead_letters.harness import Harness
from tests.support import shop
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.printed import printed_command

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
retention: 30d
dead_letters: {max_failures: 1}
messages: {Paid: {payment: string}, Receipt: {payment: string}}
consumers:
  credit: {handles: Paid}
  audit: {handles: Paid, fingerprint: [payment]}
  email: {handles: Receipt}
  card: {handles: Receipt, effect: external, lease: 1m}
"""
STRICTER = SPEC.replace("Receipt: {payment: string}", "Receipt: {payment: string, address: string}")
WITHOUT_TABLE = SPEC.replace("dead_letters: {max_failures: 1}\n", "")
WITHOUT_EMAIL = SPEC.replace("  email: {handles: Receipt}\n", "")
BODY = b'{"payment": "p1"}'
CORRECTED = b'{"payment": "p1", "address": "a"}'


class Release:
    """One spec's package on the shared database. Its handlers raise `error` if that is set."""

    def __init__(self, spec, engine, call):
        self.package = generated(spec)
        self.engine = engine
        self.call = call
        self.error = None
        harness = Harness(self.package, engine)
        for consumer in self.module("deliveries").CONSUMERS:
            harness.set_handler(consumer, self.charge if consumer == "card" else self.handler(consumer))

    def module(self, name):
        return import_module(f"{self.package.__name__}.{name}")

    def handler(self, consumer):
        def handle(session, message):
            if self.error:
                raise self.error
            session.execute(shop.credit(f"{consumer} {message.payment}"))

        return handle

    def charge(self, message, claim):
        with Session(self.engine) as session, session.begin():
            self.handler("card")(session, message)

    def send(self, body, *consumers, message_id="a"):
        """Deliver a message to each consumer, and return the last decision's action."""
        for consumer in consumers:
            delivery = self.module("decoding").Delivery(body, {"message_id": message_id} if message_id else {})
            decision = self.module("deliveries").handle(sessionmaker(self.engine), consumer, delivery)
        return decision.action.name

    def run(self, line):
        return self.call(self.package, self.engine.url, *shlex.split(line))

    def follow(self, text, start):
        return self.run(printed_command(text, start).replace("KEY", "a"))

    def replay(self, selection="--all"):
        """Replay for real, after checking that the dry run has the same results."""
        planned = self.run(f"dead-letters replay {selection} --dry-run")
        result = self.run(f"dead-letters replay {selection}")
        assert (planned.code, planned.out) == (result.code, result.out)
        return result

    @property
    def effects(self):
        with self.engine.connect() as connection:
            return sorted(connection.scalars(select(shop.credits.c.message)))

    @property
    def letters(self):
        return [row["id"] for row in self.run("dead-letters list --json").data]


@pytest.fixture
def release(tmp_path, call):
    with database("sqlite", generated(SPEC), tmp_path) as engine:
        yield lambda spec: Release(spec, engine, call)


def test_an_undecodable_copy_of_an_applied_message_is_dropped_and_not_published(release):
    release(SPEC).send(BODY, "email")
    app = release(STRICTER)
    app.send(BODY, "email")
    result = app.replay()
    assert "already applied, so do not publish it again" in result.out
    assert ("1 rejected" in result.err, "if you publish" in result.err) == (True, False)
    app.follow(app.run("why a").out, "dead-letters drop")
    assert (app.effects, app.letters) == (["email p1"], [])


def test_another_undecodable_message_with_a_used_id_is_kept(release):
    app = release(STRICTER)
    app.send(CORRECTED, "email")
    app.send(b'{"payment": "p2"}', "email")
    for selection in ("--all", "1", "1 --yes --not-done"):
        assert "another message, which needs a new id" in app.replay(selection).out
    explanation = app.run("why a").out
    assert "Unless it is another message" in explanation
    exported = app.follow(explanation.replace("show 1", "show 1 --raw"), "dead-letters show").out
    app.send(exported.replace("}", ', "address": "a"}').encode(), "email", message_id="b")
    assert app.effects == ["email p1", "email p2"]


def test_a_corrected_message_keeps_its_id_for_the_other_consumers(release):
    app = release(STRICTER)
    app.send(BODY, "credit", "email")
    result = app.replay()
    assert "Keep its message id" in result.err
    assert app.follow(result.out, "dead-letters show").out == BODY.decode()
    app.send(CORRECTED, "credit", "email")
    assert app.effects == ["credit p1", "email p1"]


def test_a_copy_with_a_new_id_goes_only_to_the_consumer_that_failed(release):
    comparing = release(SPEC.replace("email: {handles: Receipt", "email: {handles: Receipt, fingerprint: [payment]"))
    other = b'{"payment": "p2"}'
    comparing.send(BODY, "email")
    comparing.send(other, "credit", "email")
    app = release(SPEC)
    result = app.replay()
    assert "Publish it with a new id" in result.out
    assert "send the copy only to the consumer that failed" in result.err
    app.send(other, "email", message_id="b")
    assert app.effects == ["credit p2", "email p1", "email p2"]


def test_a_message_without_a_key_is_published_once_for_all_its_dead_letters(release):
    app = release(SPEC)
    app.send(BODY, "credit", "email", message_id=None)
    result = app.replay()
    assert (result.out.count("publish it again"), result.err.count("Publish it only once")) == (2, 1)
    app.send(BODY, "credit", "email")
    assert app.effects == ["credit p1", "email p1"]


def test_the_dead_letter_is_dropped_only_after_the_corrected_message_is_applied(release):
    earlier = release(SPEC)
    earlier.error = earlier.package.PermanentFailure("no address")
    earlier.send(BODY, "card")
    app = release(STRICTER)
    warning = app.replay().err
    assert "Drop the dead letter only after" in warning
    assert "card: applied" not in app.follow(warning, "why").out
    app.send(CORRECTED, "card")
    assert "card: applied" in app.follow(warning, "why").out
    app.run("dead-letters drop 1")
    assert (app.effects, app.letters) == (["card p1"], [])


def test_a_parked_message_is_released_before_its_correction_is_published(release):
    earlier = release(SPEC)
    earlier.error = TimeoutError()
    earlier.send(BODY, "card")
    earlier.send(BODY, "card")
    app = release(STRICTER)
    advice = app.replay().out
    assert "If its effect has happened, drop it" in advice
    assert app.follow(advice, "release").code == 0
    app.send(CORRECTED, "card")
    assert app.effects == ["card p1"]


def test_not_done_is_advised_for_one_message_and_not_for_all(release):
    app = release(SPEC)
    app.error = TimeoutError()
    for message_id in ("a", "a", "b", "b"):
        app.send(BODY.replace(b"p1", message_id.encode()), "card", message_id=message_id)
    app.error = None
    assert app.replay().out.count("replay it by its id, with --not-done") == 2
    app.run("dead-letters replay 2 --not-done")
    assert (app.effects, app.letters) == (["card b"], [1])


def test_a_message_that_was_too_large_is_sent_back_to_its_consumer_alone(release, monkeypatch):
    app = release(SPEC)
    monkeypatch.setattr(app.module("_core.dead_letters.writing"), "_MAX_STATEMENT_SIZE", 1)
    app.send(BODY, "credit")
    with app.engine.begin() as connection:
        connection.execute(delete(app.package.Marker))  # Only the failed consumer's history is left.
    app.error = KeyError()
    assert app.send(BODY, "email") == "DEAD_LETTER"
    assert "send that one message back to this consumer" in app.replay().out
    app.error = None
    app.send(BODY, "email", "email")
    assert app.effects == ["credit p1", "email p1"]


def test_release_without_the_table_says_to_send_a_dead_lettered_message_back(release):
    app = release(WITHOUT_TABLE)
    app.error = TimeoutError()
    app.send(BODY, "card")
    assert app.send(BODY, "card") == "DEAD_LETTER"
    app.error = None
    assert "no delivery will come: send it back" in app.run("release a --reason checked").out
    app.send(BODY, "card")
    assert app.effects == ["card p1"]


def test_a_newer_releases_dead_letter_is_replayed_from_that_release(release):
    newer = release(SPEC)
    newer.error = KeyError()
    newer.send(BODY, "email")
    assert "If a newer release has it, replay it from there" in release(WITHOUT_EMAIL).replay().out
    newer.error = None
    newer.run("dead-letters replay 1")
    assert (newer.effects, newer.letters) == (["email p1"], [])


def test_drop_names_what_it_dropped_and_closed(release):
    app = release(SPEC)
    app.error = app.package.PermanentFailure()
    app.send(BODY, "card", "email")
    assert app.run("dead-letters drop 1").out.splitlines() == [
        "1 dropped",
        '  1: card, {"message_id": "a"}',
        "1 claim closed, so that no later copy runs:",
        "  card, message_id=a (in progress)",
    ]
    assert app.run("dead-letters drop 2 --json").data == {"dropped": [2]}
