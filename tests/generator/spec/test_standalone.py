"""The options that `runtime: none` accepts and rejects."""

import re

import pytest
import yaml

from inboxgen.spec import could_be_standalone
from tests.generator.spec.specs import EXAMPLES, ROOT, SMALLEST, codes, findings, load_text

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


def test_option_is_suggested_for_exactly_the_examples_that_accept_it(tmp_path):
    suggested = set()
    for path in EXAMPLES:
        text = f"{path.read_text(encoding='utf-8')}runtime: none\n"
        if could_be_standalone(path):
            assert load_text(tmp_path, text).standalone
            suggested.add(path.stem)
        else:
            assert findings(tmp_path, text), path.name
    assert {"smallest", "caller", "existing_table", "alternate_key"} <= suggested
    assert suggested.isdisjoint({"seeded", "per_tenant", "library", "standalone"})


def test_index_lists_exactly_the_examples_that_accept_the_option():
    index = (ROOT / "examples" / "README.md").read_text(encoding="utf-8")
    bullets = index.partition("also accept `runtime: none`")[2].split("\n\n")[1]
    assert set(re.findall(r"`(\w+)`", bullets)) == {path.stem for path in EXAMPLES if could_be_standalone(path)}
