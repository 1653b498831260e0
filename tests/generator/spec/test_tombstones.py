"""A consumer's `tombstones`."""

import pytest
import yaml

from inboxgen.diagnostics import SpecError
from inboxgen.spec import from_normal_form, normal_form
from tests.generator.spec.specs import load

BASE = yaml.safe_load("""
broker: {kind: kafka, client: confluent-kafka}
consumers: {a: {handles: Saved, tombstones: Deleted}}
messages:
  Saved: {id: int, name: string}
  Deleted: {id: {type: int, from: key.id}}
  Whole: {row: {type: Saved, from: key}}
  Inner: {id: {type: int, from: body.id}}
  Outer: {row: {type: Inner, from: key}}
  Own: shop.events:Own
""")
BODY_KEY = "key: {message_id: string(300)}, producer: {key: {message_id: body.id}}"
EACH = "producer: {each: body, key: {message_id: body.id}}"
EVERY_TYPE = "consumers: {a: {handles: {'*': Saved}, tombstones: Deleted}}"


def load_with(folder, text):
    return load(folder, **BASE | yaml.safe_load(f"{{{text}}}"))


@pytest.mark.parametrize(
    "text",
    [
        "key: kafka",
        f"key: kafka, producer: {{type: body.payload.op, content: body.payload}}, {EVERY_TYPE}",
        "consumers: {a: {handles: Saved, tombstones: Whole}}",
        "consumers: {a: {handles: Saved, tombstones: Deleted, fingerprint: [id]}}",
        f"{BODY_KEY}, fallback: kafka",
        f"{BODY_KEY}, consumers: {{a: {{tombstones: ignore}}, b: {{}}}}",
        f"{EACH}, consumers: {{a: {{tombstones: ignore}}}}",
    ],
)
def test_valid(text, tmp_path):
    inbox = load_with(tmp_path, text)
    assert inbox.consumers[0].ignores_tombstones == ("ignore" in text)
    assert from_normal_form(normal_form(inbox)) == inbox


@pytest.mark.parametrize(
    ("text", "code", "problem"),
    [
        ("broker: {kind: kafka}", "E377", "requires a Kafka client"),
        ("broker: {kind: rabbitmq, client: pika}, messages: {}, consumers: {a: {tombstones: ignore}}", "E377", "Kafka"),
        ("consumers: {a: {tombstones: Deleted}}", "E377", "requires `handles`"),
        ("consumers: {a: {handles: Saved, tombstones: Saved}}", "E377", "field `id` of `Saved` is read from the body"),
        ("consumers: {a: {handles: Saved, tombstones: Outer}}", "E377", "`Outer` is read from the body"),
        ("consumers: {a: {handles: Saved, tombstones: Own}}", "E377", "`Own` is read from the body"),
        (BODY_KEY, "E377", "would have no message key"),
        (BODY_KEY, "E377", "remove `producer.key` and set `key: kafka`, which handles a resent event again"),
        (f"producer: event-grid, {EVERY_TYPE}", "E377", "remove the preset and set `key: kafka`"),
        ("producer: {key: {message_id: key.id}}", "E377", "would be skipped as a duplicate"),
        (f"{EACH}, consumers: {{a: {{tombstones: ignore}}, b: {{}}}}", "E377", "`b` must also set"),
        ("consumers: {a: {handles: Saved, tombstones: skip}}", "E322", "use one of ignore, "),
        ("consumers: {a: {handles: Saved, tombstones: Deleted, fingerprint: all}}", "E376", "the same fields"),
    ],
)
def test_invalid(text, code, problem, tmp_path):
    with pytest.raises(SpecError) as raised:
        load_with(tmp_path, text)
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.code == code
    assert problem in repr(diagnostic)
