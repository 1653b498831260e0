"""The spec, handler and commands of `inboxgen explain external` work as printed."""

import re
import shlex
from importlib import import_module
from unittest.mock import Mock

import pytest
from sqlalchemy.orm import sessionmaker

from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import ROOT, generated

PAGE = ROOT / "inboxgen/diagnostics/explanations/external.md"


def test_the_snippets_retry_park_and_release_payments(tmp_path, monkeypatch, capsys):
    spec, handler, commands = re.findall(r"```\w+\n(.*?)```", PAGE.read_text(), re.DOTALL)
    package = generated(spec)
    charge = Mock(side_effect=[ConnectionRefusedError, TimeoutError, TimeoutError, None])
    namespace = {"charge": charge}
    exec(handler.replace("shop_inbox", package.__name__), namespace)
    monkeypatch.setattr(import_module(f"{package.__name__}.handlers.payment"), "handle", namespace["handle"])
    call = caller(monkeypatch, capsys)

    with database("sqlite", package, tmp_path) as engine:

        def deliver(message_id):
            key = package.MessageKey(message_id=message_id)
            return package.consume_payment(sessionmaker(engine), key, package.CreditRequested(amount=5)).outcome.name

        with pytest.raises(package.NotApplied):
            deliver("payment-1")
        for message_id in ("payment-1", "payment-2"):
            with pytest.raises(TimeoutError):
                deliver(message_id)
            assert deliver(message_id) == "PARKED"
        for command in commands.splitlines():
            arguments = shlex.split(command.removeprefix("python -m shop_inbox "))
            assert call(package, engine.url, *arguments).code == 0
        assert [deliver("payment-1"), deliver("payment-2")] == ["PROCESSED", "DUPLICATE"]

    refused, timed_out, other, released = (request.kwargs["idempotency_key"] for request in charge.call_args_list)
    assert refused == timed_out == released != other
    assert 0 < charge.call_args.kwargs["timeout"] <= 60
