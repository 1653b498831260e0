"""The limits on a spec's size."""

import json
import sys

import pytest

from inboxgen import spec
from tests.generator.spec.specs import SMALLEST, findings, load_text

DEEPEST = 24 if sys.platform == "win32" else 50
ROUTED = {"producer": "cloudevents", "broker": {"kind": "rabbitmq", "client": "pika"}}


def text(**settings):
    return json.dumps(SMALLEST | settings, indent=1)


def names(count):
    return [f"N{number}" for number in range(count)]


def nested(levels, fields=1):
    """Return messages that each contain the next one, in each of their fields."""
    types = [*names(levels)[1:], "int"]
    return {f"N{level}": {f"f{field}": [[type_]] for field in range(fields)} for level, type_ in enumerate(types)}


def rejection(folder, source):
    (found,) = findings(folder, source)
    return f"{found.code}: {found.what}"


def test_the_most_consumers_are_accepted(tmp_path):
    assert len(load_text(tmp_path, text(consumers=names(2_000))).consumers) == 2_000


@pytest.mark.parametrize(
    ("key", "settings"),
    [
        ("consumers", {"consumers": names(50_000)}),
        ("consumers", {"consumers": {name: {} for name in names(2_001)}}),
        ("messages", {"messages": {name: {} for name in names(2_001)}}),
        ("Paid", {"messages": {"Paid": dict.fromkeys(names(2_001), "int")}}),
        ("ignore", {"consumers": {"credit": {"ignore": names(2_001)}}}),
    ],
)
def test_parsing_stops_at_the_first_entry_too_many(tmp_path, key, settings):
    with_late_syntax_error = text(**settings) + "\n]"
    assert rejection(tmp_path, with_late_syntax_error) == f"E120: `{key}` exceeds the limit of 2,000 entries"


def test_entries_are_limited_in_total(tmp_path):
    source = text(consumers={name: {"ignore": names(2_000)} for name in names(15)})
    assert rejection(tmp_path, source).startswith("E120: the spec exceeds the limit of 30,000 entries")


def test_deepest_message_can_be_stored_and_read(tmp_path):
    inbox = load_text(tmp_path, text(messages=nested(DEEPEST), consumers={"credit": {"handles": "N0"}}))
    assert spec.from_normal_form(spec.normal_form(inbox)) == inbox


@pytest.mark.combine("levels", "order")
@pytest.mark.parametrize("levels", [DEEPEST + 1, 600])
@pytest.mark.parametrize("order", [list, reversed])
def test_deeper_messages_are_rejected(tmp_path, levels, order):
    source = text(messages=dict(order(nested(levels).items())))
    assert f"the limit of {DEEPEST} levels" in rejection(tmp_path, source)


def test_fields_count_for_each_field_that_uses_them(tmp_path):
    source = text(messages=nested(DEEPEST, fields=2))
    assert rejection(tmp_path, source) == "E399: with `N0`, the spec exceeds the limit of 100,000 message fields"


def test_fields_count_for_each_consumer_that_uses_them(tmp_path):
    consumers = {name: {"handles": "Paid"} for name in names(300)}
    source = text(messages={"Paid": dict.fromkeys(names(500), "int")}, consumers=consumers)
    assert rejection(tmp_path, source).startswith("E399: with `N199`")


@pytest.mark.parametrize(
    ("key", "settings"),
    [
        ("handles", {"consumers": {"credit": {"handles": {name: name for name in names(501)}}}}),
        ("publishes", {"outbox": {"publishes": {name: {"to": "queue"} for name in names(501)}}}),
    ],
)
def test_messages_of_one_function_are_limited(tmp_path, key, settings):
    source = text(messages={name: {} for name in names(501)}, **ROUTED, **settings)
    assert rejection(tmp_path, source) == f"E399: `{key}` exceeds the limit of 500 different messages"


@pytest.mark.parametrize(("count", "notice"), [(100, []), (500, ["E121"])])
def test_validation_stops_after_100_problems(tmp_path, count, notice):
    source = text(consumers={name: {"handles": "Unknown"} for name in names(count)})
    assert [found.code for found in findings(tmp_path, source)] == notice + ["E322"] * 100
