"""The spec's `extra_columns`: their model, their limits and their clashes with other names."""

import pytest

from inboxgen.diagnostics import SpecError
from inboxgen.spec import from_normal_form, load, normal_form

START = "inbox: orders\ndialects: [postgresql]\nkey: {event_id: string(100)}\n"
PLAIN = "consumers: [credit]\n"
EXTERNAL = "consumers: {mail: {effect: external, lease: 1m}}\nbroker: {kind: sqs, lock_duration: 30m}\nretention: 30d\n"


@pytest.fixture
def spec(tmp_path):
    def loaded(columns, rest=PLAIN):
        (tmp_path / "orders.yaml").write_text(f"{START}{rest}extra_columns: {{{columns}}}\n")
        return load(tmp_path / "orders.yaml")

    return loaded


def test_columns_follow_the_naming_and_stay_out_of_the_key(spec):
    inbox = spec("in: string(5), event_type: {type: string(100)}", PLAIN + "naming: ef-core\nnames: {in: Way}\n")
    columns = [(column.field, column.column, str(column.type)) for column in inbox.table.extra]
    assert columns == [("event_type", "EventType", "string(100)"), ("in_", "Way", "string(5)")]
    assert inbox.dedup_columns == ("EventId", "Consumer")
    assert from_normal_form(normal_form(inbox)) == inbox


def test_order_does_not_matter(spec):
    assert spec("a: string(1), b: string(2)") == spec("b: string(2), a: string(1)")


def many(count, length):
    return ", ".join(f"column_{number}: string({length})" for number in range(count))


def test_limits_can_be_reached(spec):
    assert len(spec(many(16, 250)).table.extra) == 16


@pytest.mark.parametrize(
    ("columns", "rest", "code", "text"),
    [
        ("event_id: string(5)", PLAIN, "E336", "clashes with another column"),
        ("processed_at: string(5)", PLAIN, "E336", "clashes with another column"),
        ("state: string(5)", EXTERNAL, "E336", "clashes with another column"),
        ("state: string(5)", PLAIN, "E336", "consumer options add a column"),
        ("metadata: string(5)", PLAIN, "E336", "`MessageKey` or `Marker` uses this name"),
        ("columns: string(5)", PLAIN, "E336", "`MessageKey` or `Marker` uses this name"),
        ("xmin: string(5)", PLAIN, "E336", "has a system column"),
        ("inbox__seconds: string(5)", EXTERNAL, "E336", "parameters have this prefix"),
        ("Event_Id: string(5)", PLAIN, "E307", "both use the column name"),
        ("kind: string(5)", PLAIN + "names: {kind: consumer}\n", "E307", "both use the column name"),
        ("in: string(5), in_: string(5)", PLAIN, "E301", "both become `in_`"),
        ("kind: bigint", PLAIN, "E336", "any value can be truncated"),
        ("kind: {type: text}", PLAIN, "E336", "a nullable string with a length"),
        ("kind: string(0)", PLAIN, "E336", "use string(N)"),
        ("kind: {type: string(5), default: a}", PLAIN, "E201", "type, from"),
        ("k" * 64 + ": string(5)", PLAIN, "E306", "64 bytes"),
        (many(17, 1), PLAIN, "E336", "the maximum is 16"),
        ("body: string(4001)", PLAIN, "E336", "the maximum is 4,000"),
        ("kind: string(5)", PLAIN + "runtime: none\nmessages: {field: {}}\n", "E302", "`field` is reserved"),
    ],
)
def test_rejection(spec, columns, rest, code, text):
    with pytest.raises(SpecError) as caught:
        spec(columns, rest)
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.code == code
    assert text in f"{diagnostic.what} {diagnostic.why} {diagnostic.fix}"
