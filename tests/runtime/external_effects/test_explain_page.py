"""The spec, handler and commands of `inboxgen explain external` work as printed."""

import json
import re
import shlex
from functools import partial
from importlib import import_module
from unittest.mock import Mock

import httpx
import pytest
from sqlalchemy.orm import sessionmaker

from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import ROOT, generated
from tests.support.outcomes import outcome_name

PAGE = ROOT / "inboxgen/diagnostics/explanations/external.md"


def test_the_snippets_retry_park_and_release_payments(tmp_path, monkeypatch, capsys):
    spec, handler, commands = re.findall(r"```\w+\n(.*?)```", PAGE.read_text(), re.DOTALL)
    package = generated(spec)
    api = Mock(
        side_effect=[httpx.ConnectError("refused"), httpx.ReadTimeout("slow"), httpx.Response(504), httpx.Response(201)]
    )
    monkeypatch.setenv("PAYMENTS_URL", "https://api.test")
    monkeypatch.setattr(httpx, "Client", partial(httpx.Client, transport=httpx.MockTransport(api)))
    namespace = {}
    exec(handler.replace("shop_inbox", package.__name__), namespace)
    monkeypatch.setattr(import_module(f"{package.__name__}.handlers.payment"), "handle", namespace["handle"])
    call = caller(monkeypatch, capsys)

    with database("sqlite", package, tmp_path) as engine:

        def deliver(payment_id):
            key = package.MessageKey(payment_id=payment_id)
            message = package.CreditRequested(payment_id=payment_id, amount=5)
            return outcome_name(package, lambda: package.consume_payment(sessionmaker(engine), key, message))

        with pytest.raises(package.NotApplied):
            deliver("payment-1")
        for payment_id, error in (("payment-1", httpx.ReadTimeout), ("payment-2", httpx.HTTPStatusError)):
            with pytest.raises(error):
                deliver(payment_id)
            assert deliver(payment_id) == "PARKED"
        for command in commands.splitlines():
            arguments = shlex.split(command.removeprefix("python -m shop_inbox "))
            assert call(package, engine.url, *arguments).code == 0
        assert [deliver("payment-1"), deliver("payment-2")] == ["PROCESSED", "DUPLICATE"]

    requests = [sent.args[0] for sent in api.call_args_list]
    refused, timed_out, other, released = (request.headers["Idempotency-Key"] for request in requests)
    assert refused == timed_out == released != other
    assert json.loads(requests[-1].content) == {"reference": "payment-1", "amount": 5}
    assert 0 < sum(requests[-1].extensions["timeout"].values()) <= 60
