"""Follow the guide to external effects with a real worker, against a payment API on loopback that fails in each way."""

import json
import re
import socket
import sqlite3
from collections import Counter
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import httpx
import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, read_page, section

PAGE = "side-effects.md"
EXPLANATION = "../inboxgen/diagnostics/explanations/external.md"
# A payment's id selects the API's first answer to it. Any other request succeeds.
FAILS_AFTER_CHARGING = ("dropped", "timeout", "504", "303")
FAILS_WITHOUT_CHARGING = ("503", "429", "402")

pytestmark = pytest.mark.tier("slow")


class PaymentApi(ThreadingHTTPServer):
    """Refuses connections until it runs. It ignores idempotency keys, so a repeated call charges again."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Charge, bind_and_activate=False)
        self.server_bind()
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.redirect_to = "/charges"
        self.requests, self.charges, self.keys = Counter(), Counter(), set()

    @contextmanager
    def running(self):
        self.server_activate()
        Thread(target=self.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            self.shutdown()


class Charge(BaseHTTPRequestHandler):
    def do_POST(self):
        api = self.server
        payment = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["reference"]
        api.requests[payment] += 1
        api.keys.add((payment, self.headers["Idempotency-Key"]))
        fails = api.requests[payment] == 1 and payment in FAILS_AFTER_CHARGING + FAILS_WITHOUT_CHARGING
        answer = payment if fails else "201"
        if answer not in FAILS_WITHOUT_CHARGING:
            api.charges[payment] += 1
        if answer == "timeout":
            self.rfile.read()  # Returns when the client gives up.
        elif answer != "dropped":
            self.send_response(int(answer))
            self.send_header("Location", api.redirect_to)
            self.end_headers()


@pytest.fixture
def api(monkeypatch):
    for variable in ("NO_PROXY", "no_proxy"):
        monkeypatch.setenv(variable, "127.0.0.1")
    with PaymentApi() as api, socket.socket() as never_listening:
        never_listening.bind(("127.0.0.1", 0))
        api.redirect_to = f"http://127.0.0.1:{never_listening.getsockname()[1]}/receipt"
        yield api


@pytest.fixture
def terminal(api, tmp_path):
    """Provide the guide's project, up to its handler."""
    pytest.importorskip("pika")
    spec, setup, handler, _ = blocks(section(PAGE, "External effects"))
    terminal = Terminal(tmp_path)
    # The default limit would take minutes of backoff to reach.
    terminal.write(spec.text.replace("dead_letters: true", "dead_letters: {max_failures: 2}"))
    terminal.run(re.sub(r"PAYMENTS_URL=\S+", f"PAYMENTS_URL={api.url}", setup.text))
    terminal.follow(handler)
    return terminal


def test_each_payment_is_charged_once_after_an_outage(target, api, terminal):
    start = blocks(section(PAGE, "External effects"))[-1].text.replace("run card", f"run card={target.name}")
    replay_unsent, list_rest, drop, replay = (
        block.text for block in blocks(section(PAGE, "Recover from an outage of the API"))
    )
    terminal.environment["BROKER_URL"] = target.url
    target.delete()  # The guide's --declare creates it.

    def send(*payments):
        for payment in payments:
            target.send({"payment_id": payment, "amount": 10}, None)

    def execute(statement):
        with closing(sqlite3.connect(terminal.directory / "shop.db", timeout=60)) as connection, connection:
            return connection.execute(statement).fetchall()

    def wait_for(**expected):
        query = "SELECT state, count(*) FROM orders_dead_letters WHERE error IS NOT NULL GROUP BY state"
        wait_until(lambda: dict(execute(query)) == expected, f"the rows {expected}", timeout=180)

    with worker(terminal, start, target):
        send("expired")
        wait_for(failing=1)

        def has_expired():
            execute("UPDATE orders_dead_letters SET first_at = datetime('now', '-2 days')")
            return execute("SELECT reason FROM orders_dead_letters") == [("expired",)]

        wait_until(has_expired, "the end of the retries", timeout=180)
        send("refused")
        wait_for(dead=1, failing=1)

        with api.running():
            send("success", "success", *FAILS_AFTER_CHARGING, *FAILS_WITHOUT_CHARGING)
            wait_until(lambda: api.charges["refused"] and api.charges["429"], "the automatic retries", timeout=180)
            wait_for(dead=7)
            once = Counter(["refused", "success", *FAILS_AFTER_CHARGING, *FAILS_WITHOUT_CHARGING])
            assert api.requests == once + Counter(["429"])

            terminal.run(replay_unsent)
            assert api.requests == once + Counter(["429", "expired"])

            terminal.run(list_rest)
            parked = re.findall(r'^ *(\d+) .*"payment_id": "(\w+)".* parked$', terminal.output, re.MULTILINE)
            assert {payment for _, payment in parked} == {*FAILS_AFTER_CHARGING, "503"}, terminal.output
            for row, payment in parked:
                terminal.run((drop if api.charges[payment] else replay).replace("ID", row))

            # Later copies must repeat nothing. The last message shows that the worker has received them.
            send("expired", *(payment for _, payment in parked), "last")
            wait_until(lambda: api.charges["last"], "the last payment", timeout=180)

    payments = once + Counter(["expired", "last"])
    assert api.charges == payments - Counter(["402"])
    assert api.requests == payments + Counter(["429", "503"])
    assert len(api.keys) == len({key for _, key in api.keys}) == len(payments)
    assert execute("SELECT reason, message_key FROM orders_dead_letters") == [("permanent", '{"payment_id": "402"}')]
    assert target.is_empty()


def test_the_guides_fixtures_keep_all_tests_from_the_api(api, terminal):
    for block in blocks(section(PAGE, "Test the handler")):
        terminal.follow(block)
    with api.running():
        terminal.run("ORDERS_INBOX_TEST_URL=$DATABASE_URL pytest -v -k 'test_card or your_handler'")
    assert re.search(r"test_your_handler_applies_a_message_once\S* PASSED", terminal.output)
    assert re.search(r"test_card\.py\S* PASSED", terminal.output)
    assert not api.requests


def test_the_errors_that_prove_nothing_can_follow_a_charge(api):
    requests = pytest.importorskip("requests")
    with api.running():
        with pytest.raises(httpx.ConnectError):
            httpx.post(api.url, json={"reference": "303"}, follow_redirects=True, timeout=60)
        with pytest.raises(requests.ConnectionError):
            requests.post(api.url, json={"reference": "dropped"})
    assert api.charges == {"303": 1, "dropped": 1}


def test_the_explanation_retries_the_same_errors():
    guide, explanation = (re.findall(r"except .*\n.*raise NotApplied", read_page(page)) for page in (PAGE, EXPLANATION))
    assert guide == explanation != []
