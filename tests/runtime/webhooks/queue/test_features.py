"""The worker, combined with the other features of a spec."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import create_engine, event

from tests.runtime.webhooks.queue.queued import GITHUB, SPECS, QueuedServer
from tests.support import shop
from tests.support.spans import headers_of, record_spans

PAID = "messages: {Paid: {id: string, amount: int}}\n"


def with_consumer(options, spec=GITHUB):
    return spec.replace("consumers: [credit]", f"consumers: {{credit: {{{options}}}}}")


def pay(server, delivery, **content):
    assert server.post(content, **{"x-github-delivery": delivery, "x-github-event": "paid"}) == 204


def retry(server):
    server.pass_time(days=1)
    server.work()


def test_each_framework_stores_a_request_and_answers_a_handshake(deploy, framework):
    site = deploy("producer: slack\ndead_letters: true", framework, options=", worker: true").mount(
        verify=lambda request: True
    )
    assert "abc" in site.request({"type": "url_verification", "challenge": "abc"}).text
    assert site.is_untouched()
    assert site.post({"type": "event_callback", "event_id": "a", "event": {"type": "message"}}) == 204
    assert (site.received, [row["reason"] for row in site.letters()]) == ([], ["waiting"])


def test_an_sns_confirmation_is_not_stored(queued, caplog):
    server = queued(GITHUB.replace("github", "sns"))
    confirmation = {"Type": "SubscriptionConfirmation", "SubscribeURL": "https://sns.invalid/confirm"}
    assert server.post(confirmation, **{"x-amz-sns-message-type": "SubscriptionConfirmation"}) == 200
    assert server.rows == []
    assert server.post({"Type": "Notification", "MessageId": "a", "Message": '{"id": "a"}'}) == 204
    server.work()
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize("on", ["sqlite", "postgresql"])
def test_a_batch_consumer_gets_batches_and_retries_only_the_failure(queued, monkeypatch):
    server, sizes = queued(with_consumer("batch: whole")), []

    def handle_batch(session, messages):
        sizes.append(len(messages))
        for message in messages:
            server._apply(session, message)

    monkeypatch.setattr(getattr(server.package, "handlers.credit"), "handle_batch", handle_batch)
    server.errors["c"] = LookupError()
    for id in "abcdefa":
        server.push(id)
    server.work()
    assert (sizes[0], server.effects, len(server.requests)) == (6, Counter("abdef"), 1)
    server.errors.clear()
    retry(server)
    assert (server.effects, server.rows) == (Counter("abcdef"), [])


def test_an_external_effect_is_retried_only_if_it_was_not_applied(queued):
    server = queued(with_consumer("effect: external, lease: 60s, on_unknown: park"))
    errors = {"refused": server.package.external.NotApplied(), "unknown": TimeoutError()}

    def call_provider(message, claim):
        server.calls.append(message["id"])
        if message["id"] in errors:
            raise errors.pop(message["id"])

    server._harness.set_handler("credit", call_provider)
    for id in ("a", "refused", "unknown", "a"):
        server.push(id)
    server.work()
    retry(server)
    server.push("unknown")
    retry(server)
    assert (Counter(server.calls), server.requests) == ({"a": 1, "refused": 2, "unknown": 1}, [])
    assert [(row.state, row.body) for row in server.letters] == [("dead", b'{"id": "unknown"}')]


def test_a_natural_effect_is_retried_and_its_failure_cleared(queued):
    server = queued(GITHUB.replace("[credit]", "{credit: {effect: natural}, email: {}}"))
    server.errors["a"] = LookupError()
    server.push("a")
    server.work()
    server.errors.clear()
    retry(server)
    assert (server.calls, server.effects, server.rows) == (["a", "a"], Counter("a"), [])


def test_fingerprints_versions_and_the_outbox(queued):
    options = (
        "handles: {paid: Paid}, fingerprint: [amount], ignore_older: {entity: id, version: amount, carries: state}"
    )
    spec = with_consumer(options) + PAID + "outbox: {broker: own, publishes: {Paid: {to: payments}}}\n"
    server = queued(spec)

    def handle(session, message):
        server.calls.append(message.amount)
        server.package.outbox.publish(session, message)

    server._harness.set_handler("credit", handle)
    for delivery, amount in [("first", 2), ("older", 1), ("first", 3), ("newer", 4)]:
        pay(server, delivery, id="order", amount=amount)
    server.work()
    assert (server.calls, server.requests, [row.reason for row in server.letters]) == ([2, 4], [], ["mismatch"])
    sent = []
    assert server._harness.call(server.package.outbox.relay_once, sent.append) == 2


def test_the_worker_continues_the_senders_trace(queued, monkeypatch):
    server = queued(SPECS["each"] + "telemetry: true\n")
    _, spans = record_spans(server.package, monkeypatch)
    server.post_batch("a", "b", **headers_of(1))
    server.work()
    assert [(span.context.trace_id, span.attributes["inbox.outcome"]) for span in spans()] == [(1, "processed")] * 2


@pytest.mark.parametrize(("mode", "dead"), [("live", []), ("", ["test"])])
def test_the_worker_applies_no_test_event_of_stripe_connect(queued, monkeypatch, mode, dead):
    monkeypatch.setenv("STRIPE_WEBHOOK_MODE", mode)
    server = queued(SPECS["stripe"])
    for id in ("live", "test"):
        server.post(
            {"id": id, "type": "paid", "livemode": id == "live", "account": "1", "data": {"object": {"id": id}}}
        )
    server.work()
    assert (server.effects, server.requests) == (Counter(["live"]), [])
    assert [id for id, *_ in server.listed()] == dead


def test_a_renamed_consumer_takes_the_requests_of_its_former_name(queued):
    renamed = queued(with_consumer("stored_as: earlier"))
    former = queued(GITHUB.replace("[credit]", "[credit, earlier]"))
    delivery = former.package.delivery({"id": "a"}, {"x-github-delivery": "a", "x-github-event": "push"})
    with renamed.engine.begin() as connection:
        former.queue.add(connection, "earlier", delivery)
    renamed.work()
    assert (renamed.effects, renamed.rows) == (Counter("a"), [])


@pytest.mark.parametrize("on", ["postgresql"])
def test_an_outage_during_each_attempt_counts_as_no_failure(queued):
    server = queued(GITHUB)

    def disconnect(session, message):
        server.calls.append(message["id"])
        session.connection().exec_driver_sql("SELECT pg_terminate_backend(pg_backend_pid())")

    server._harness.set_handler("credit", disconnect)
    server.push("a")
    for _ in range(5):  # more than `max_failures`
        retry(server)
    assert (len(server.calls), [(row.state, row.attempts) for row in server.letters]) == (5, [("failing", 0)])
    server._harness.set_handler("credit", server._apply)
    retry(server)
    assert (server.effects, server.rows) == (Counter("a"), [])


def test_on_sqlite_a_route_waits_for_a_slow_handler_only_once(queued):
    """The handler holds the write lock until the route has responded, so a route that kept waiting would hang."""
    server = queued(GITHUB)
    impatient = create_engine(server.engine.url.update_query_dict({"timeout": "0.05"}))
    statements, statuses = [], []
    event.listen(impatient, "before_cursor_execute", lambda *arguments: statements.append(arguments[2].split()[0]))
    route = QueuedServer(GITHUB, impatient, None)

    def handle(session, message):
        session.execute(shop.credit(message["id"]))
        with ThreadPoolExecutor() as thread:
            statuses.append(thread.submit(route.push, "b").result())

    server._harness.set_handler("credit", handle)
    server.push("a")
    server.work()
    impatient.dispose()
    assert (statuses, statements.count("INSERT")) == ([503], 1)
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize("on", ["postgresql"])
def test_an_outage_at_a_dead_item_does_not_skip_the_items_behind_it(queued):
    server = queued(SPECS["each"])
    server.errors["dead"] = server.package.runtime.PermanentFailure()
    server.post_batch("dead")
    server.work()

    def handle(session, message):
        if message["id"] == "dead":
            session.connection().exec_driver_sql("SELECT pg_terminate_backend(pg_backend_pid())")
        server._apply(session, message)

    server._harness.set_handler("credit", handle)
    server.post_batch("dead", "behind")
    server.work()
    assert (server.effects, server.requests, len(server.letters)) == (Counter(["behind"]), [], 1)
