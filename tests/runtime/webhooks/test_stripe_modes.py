"""A live deployment applies none of Stripe's test events, whether they come from a route, a broker or a replay."""

from collections import Counter

import pytest

from tests.runtime.decoding.support import KAFKA, Package
from tests.runtime.webhooks.batches import SPECS
from tests.support.typed_producers import EVENT, EVERY_TYPE, mapping_consumers

VARIABLE = "STRIPE_WEBHOOK_MODE"
EVENTS = {
    "live": {"livemode": True},
    "live-connect": {"livemode": True, "account": "acct_1"},
    "test": {"livemode": False},
    "test-connect": {"livemode": False, "account": "acct_1"},
}
# The applied events and the dead letters. The other events are ignored.
RESULTS = {
    "": (["live", "live-connect", "test"], ["test-connect"]),
    "live": (["live", "live-connect"], []),
    "test": (["test", "test-connect"], ["live", "live-connect"]),
    "live, test": (list(EVENTS), []),
}


@pytest.fixture(autouse=True)
def unset_mode(monkeypatch):
    monkeypatch.delenv(VARIABLE, raising=False)


def event(name):
    return {"id": name, "type": "paid", **EVENTS[name], "data": {"object": {"id": name}}}


@pytest.mark.parametrize("mode", RESULTS)
def test_route(start, monkeypatch, mode):
    monkeypatch.setenv(VARIABLE, mode)
    server = start(SPECS["stripe"])
    applied, dead = RESULTS[mode]
    assert [server.post(event(name)) for name in EVENTS] == [204] * 4
    assert (server.effects, [name for name, *_ in server.listed()]) == (Counter(applied), dead)
    assert all(VARIABLE in row.error for row in server.rows)
    assert server.command("dead-letters check").code == bool(dead)


def test_without_dead_letters_the_event_is_not_acknowledged(deploy):
    site = deploy("producer: stripe").mount(verify=lambda request: True)
    assert (site.post(event("test-connect")), site.received) == (422, [])


def test_an_ignored_type_needs_no_mode(deploy):
    consumers = f"messages: {{{EVENT}}}\nconsumers: {{credit: {{{EVERY_TYPE}, ignore: [paid]}}}}"
    site = deploy(f"producer: stripe\ndead_letters: true\n{consumers}")
    assert site.mount(verify=lambda request: True).post(event("test-connect")) == 204
    assert site.is_untouched()


@pytest.mark.parametrize(("mode", "text"), [("", VARIABLE), ("live", "test event")])
def test_replay_keeps_a_test_event_that_had_failed(start, monkeypatch, mode, text):
    monkeypatch.setenv(VARIABLE, "live,test")  # as the previous release did
    server = start(SPECS["stripe"])
    server.errors = dict.fromkeys(["live-connect", "test-connect"], LookupError())
    assert [server.post(event(name)) for name in server.errors] == [503, 503]
    server.errors.clear()
    monkeypatch.setenv(VARIABLE, mode)
    replay = server.command("dead-letters replay --all")
    assert (replay.code, server.effects) == (1, Counter(["live-connect"]))
    assert text in replay.out
    assert [name for name, *_ in server.listed()] == ["test-connect"]


def test_replay_applies_a_live_event_once_the_mode_is_corrected(start, monkeypatch):
    monkeypatch.setenv(VARIABLE, "test")
    server = start(SPECS["stripe"])
    server.post(event("live"))
    assert not server.effects
    monkeypatch.setenv(VARIABLE, "live")
    assert server.command("dead-letters replay --all").code == 0
    assert (server.effects, server.rows) == (Counter(["live"]), [])


WRAPPED = "{preset: stripe, key: {event_id: body.detail.id}, type: body.detail.type, content: body.detail.data.object}"
RELAYED = "{preset: eventbridge, content: body.detail.data.object}"
CONSUMERS = f"messages: {{{EVENT}}}\nconsumers: {{credit: {{{EVERY_TYPE}}}, ledger: {{{EVERY_TYPE}, batch: each}}}}\n"


def relayed(name, source="aws.partner/stripe.com/ed_1"):
    """Return EventBridge's event, whose own `account` is that of AWS."""
    return {"id": name, "source": source, "account": "506417113029", "detail-type": "paid", "detail": event(name)}


@pytest.mark.parametrize("mode", RESULTS)
@pytest.mark.parametrize("producer", ["stripe", WRAPPED, RELAYED], ids=["plain", "wrapped", "eventbridge"])
@pytest.mark.combine("mode", "producer")
def test_worker(tmp_path, monkeypatch, mode, producer):
    monkeypatch.setenv(VARIABLE, mode)
    package = Package(f"{KAFKA}producer: {producer}\n{CONSUMERS}")
    deliveries = [package.delivery(event(name) if producer == "stripe" else relayed(name)) for name in EVENTS]
    applied, dead = RESULTS[mode]
    with package.sessions(tmp_path) as sessions:
        for consumer in ("credit", "ledger"):
            monkeypatch.setattr(getattr(package, f"handlers.{consumer}"), "handle", lambda session, message: None)
            decisions = dict(zip(EVENTS, package.deliveries.handle_all(sessions, consumer, deliveries), strict=True))
            assert [name for name in EVENTS if decisions[name].is_applied] == applied
            assert [name for name in EVENTS if decisions[name].action.name != "ACKNOWLEDGE"] == dead


@pytest.mark.parametrize("mode", RESULTS)
def test_eventbridge_events_of_other_senders_have_no_mode(monkeypatch, mode):
    monkeypatch.setenv(VARIABLE, mode)
    package = Package(f"{KAFKA}producer: {RELAYED}\n{CONSUMERS}")
    decoder = package.decoding.DECODER
    items = [decoder.item_of(package.delivery(relayed(name, "shop.billing"))) for name in EVENTS]
    assert [decoder.ignored_types("credit", item) for item in items] == [()] * 4


def test_an_unknown_mode_stops_the_import(monkeypatch):
    package = Package(f"{KAFKA}producer: stripe\n{mapping_consumers('misspelled')}")
    monkeypatch.setenv(VARIABLE, "production")
    with pytest.raises(RuntimeError, match=f"{VARIABLE} has an unknown mode"):
        _ = package.decoding
