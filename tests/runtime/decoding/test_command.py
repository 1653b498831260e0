"""`python -m <package> decode`."""

import json
import subprocess
import sys

import pytest

from tests.support.command_line import caller
from tests.support.generated import environment, generated
from tests.support.trees import SPEC_PATHS

SPEC = SPEC_PATHS["fields"].read_text(encoding="utf-8")
INVOICE = {"number": 7, "created": 0, "lines": {"data": [{"sku": "ü\x1b", "unitPrice": "1.10"}]}}
PAID = {"id": "e1", "type": "invoice.paid", "data": INVOICE}


@pytest.fixture
def decode(tmp_path, monkeypatch, capsys):
    def decode(body, *flags, spec=SPEC):
        sample = tmp_path / "sample.json"
        if body is not None:
            sample.write_text(json.dumps(body), encoding="utf-8-sig")
        return caller(monkeypatch, capsys)(generated(spec), "not a URL", "decode", str(sample), *flags)

    return decode


def test_it_prints_the_key_type_and_fields(decode):
    metadata = ["--header", "x-tenant=a=b", "--property", "topic=invoices", "--record-key", '{"customer": "c"}']
    result = decode({"events": [PAID, {"type": "customer.created"}]}, "--json", "--consumer", "ledger", *metadata)
    paid, ignored = result.data
    assert (result.code, paid["key"], paid["type"]) == (0, {"event_id": "e1"}, "invoice.paid")
    assert [paid["fields"][name] for name in ("tenant", "topic", "customer")] == ["a=b", "invoices", "c"]
    assert paid["fields"]["lines"] == [{"sku": "ü\x1b", "unit_price": "1.10", "weight": None}]
    assert ignored == {"consumer": "ledger", "item": 1, "type": "customer.created", "outcome": "ignored"}


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ({"events": [PAID | {"data": INVOICE | {"number": "seven"}}]}, "path: body.data.number\nfound: 'seven'"),
        ({"events": [PAID | {"type": "x\ny"}]}, "ledger does not handle the type x\\ny"),
        ({"records": []}, "body.events is missing (found only records)"),
    ],
)
def test_it_prints_what_failed(decode, body, expected):
    result = decode(body)
    assert result.code == 1
    assert expected in result.out


@pytest.mark.parametrize(
    ("body", "flags", "expected"),
    [
        (None, [], "cannot read"),
        ({}, ["--header", "Signature"], "expected NAME=VALUE"),
        ({}, ["--property", "subject=a"], "Use one of: topic"),
    ],
)
def test_usage_errors(decode, body, flags, expected):
    result = decode(body, *flags)
    assert result.code == 2
    assert expected in result.err


@pytest.mark.parametrize(
    ("broker", "body", "flags"),
    [
        ("{kind: webhook, client: fastapi}", {"message_id": "m"}, []),
        ("{kind: webhook, client: fastapi}", {}, ["--header", "Message-Id=m"]),
        ("{kind: rabbitmq, client: faststream}", {}, ["--property", "message_id=m"]),
    ],
)
def test_a_key_without_a_path(decode, broker, body, flags):
    spec = (
        "inbox: orders\nruntime: copy\ndialects: [sqlite]\n"
        "api: async\nkey: {message_id: string(9)}\nconsumers: [credit]\n"
    )
    (report,) = decode(body, "--json", *flags, spec=f"{spec}broker: {broker}\n").data
    assert (report["key"], report["fields"]) == ({"message_id": "m"}, body)


def test_it_reads_standard_input_without_a_broker_client(tmp_path):
    (tmp_path / "confluent_kafka.py").write_text("raise ImportError", encoding="utf-8")
    output = subprocess.check_output(
        [sys.executable, "-m", generated(SPEC).__name__, "decode", "-"],
        input=json.dumps({"events": [PAID]}).encode(),
        env=environment(tmp_path) | {"PYTHONIOENCODING": "ascii"},
    )
    assert rb"'sku': '\xfc\x1b'" in output


def test_it_asks_for_a_missing_header_and_accepts_http_notation(decode):
    spec = "inbox: orders\ndialects: [sqlite]\nproducer: github\nconsumers: [credit]\n"
    spec += "broker: {kind: webhook, client: flask}\n"
    assert "pass it with --header x-github-delivery=VALUE" in decode({}, spec=spec).out
    assert "event_id: 'a=1'" in decode({}, "--header", "X-GitHub-Delivery: a=1", spec=spec).out
