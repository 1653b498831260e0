"""The options that `runtime: none` accepts and rejects."""

import re

import pytest
import yaml

from tests.generator.spec.specs import EXAMPLES, SMALLEST, codes, findings, load_text

MESSAGES = "messages: {Paid: {order: int, version: int}}\n"


@pytest.mark.parametrize(
    ("option", "lines"),
    [
        ("broker", "broker: {kind: kafka, client: confluent-kafka}"),
        ("dead_letters", "dead_letters: true"),
        ("decoder", "decoder: own"),
        ("limits", "limits: {items: 5}"),
        ("max_retry_age", "max_retry_age: 2d"),
        ("telemetry", "telemetry: true"),
        ("producer", "producer: stripe"),
        ("fallback", "fallback: kafka"),
        ("outbox", MESSAGES + "outbox: {broker: own, publishes: {Paid: {to: paid}}}"),
        ("sessions", "app: {metadata: 'shop:metadata', sessions: 'shop:sessions'}"),
        ("partition", "table: {partition: {by: message_id}}"),
        ("schema: per-tenant", "table: {schema: per-tenant}"),
        ("effect", "consumers: {credit: {effect: natural}, email: {}}"),
        ("effect", "consumers: {credit: {effect: external}}"),
        ("fast_path", "consumers: {credit: {fast_path: true}}"),
        ("batch", "consumers: {credit: {batch: each}}"),
        ("result", MESSAGES + "consumers: {credit: {result: Paid}}"),
    ],
)
def test_option_that_needs_the_runtime_gets_one_error(option, lines, tmp_path):
    data = {**SMALLEST, "dialects": ["postgresql"], "runtime": "none", **yaml.safe_load(lines)}
    (found,) = findings(tmp_path, yaml.safe_dump(data))
    assert found.code == "E326"
    assert found.what.startswith(f"`{option}`")
    assert found.fix.startswith("set `runtime: library`" if "client" in lines else "set `runtime: copy`")


def test_disabled_options_are_accepted(tmp_path):
    consumers = {"credit": {"effect": "transaction", "fast_path": False, "stored_as": "Credit"}}
    assert codes(tmp_path, runtime="none", consumers=consumers, dead_letters=False, decoder="json") == []


def test_misspelled_key_keeps_its_own_error(tmp_path):
    assert codes(tmp_path, runtime="none", retension="30d") == codes(tmp_path, retension="30d") != []


def test_the_default_is_standalone_for_exactly_the_examples_that_accept_it(tmp_path):
    standalone = set()
    for path in EXAMPLES:
        text = re.sub(r"(?m)^runtime:.*\n", "", path.read_text(encoding="utf-8"))
        is_accepted = not findings(tmp_path, f"{text}runtime: none\n")
        assert load_text(tmp_path, text).standalone is is_accepted, path.name
        if is_accepted:
            standalone.add(path.stem)
    assert {"smallest", "caller", "existing_table", "alternate_key"} <= standalone
    assert standalone.isdisjoint({"seeded", "per_tenant", "rabbitmq"})
