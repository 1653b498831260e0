"""Field types and paths, and their use by the consumer options."""

from datetime import UTC, datetime
from decimal import Decimal

import pytest

from inboxgen.spec.normal import from_normal_form, normal_form
from tests.generator.spec.specs import codes, load
from tests.runtime.decoding.specs import TYPES, WITH_PRODUCER
from tests.runtime.decoding.support import KAFKA, Package

MOMENT = datetime(2023, 11, 26, 15, 6, 50, 123000, tzinfo=UTC)


def read(package, field, text):
    return getattr(package.decoding.read_values(package.delivery(f'{{"{field}": {text}}}'.encode())), field)


@pytest.mark.parametrize(
    ("field", "text", "expected"),
    [
        ("small", "-2147483648", -(2**31)),
        ("big", '"9223372036854775807"', 2**63 - 1),
        ("small", "1500.0", 1500),
        ("money", "99.990", Decimal("99.99")),
        ("float", "0.1", 0.1),
        ("seconds", "1701011210.123000999", MOMENT),
        ("millis", '"1701011210123"', MOMENT),
        ("nanos", "1701011210123000999", MOMENT),
        ("at", '"2023-11-26t15:06:50.123z"', MOMENT),
        ("at", '"20231126T150650.123Z"', MOMENT),
        ("at", '"2023-11-26T16:06:50.123+01:00[Europe/Berlin]"', MOMENT),
        ("raw", '"-_8"', b"\xfb\xff"),
        ("more", "[1.000000000000000001]", [Decimal("1.000000000000000001")]),
        ("list", '[[1, null], ["2"]]', [[1, None], [2]]),
    ],
)
def test_accepted_value(field, text, expected):
    assert read(Package(WITH_PRODUCER), field, text) == expected


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("small", 2**31),
        ("small", "1_000"),
        ("small", 1.5),
        ("big", 1e17),
        ("big", str(2**63)),
        ("money", "19.999"),
        ("money", 100),
        ("float", "1e999"),
        ("float", True),
        ("seconds", 1701011210123),
        ("seconds", "1e999998"),
        ("millis", "NaN"),
        ("at", "1701011210123"),
        ("at", "2023-11-26T16:06:50[Europe/Berlin]"),
        ("day", "1701011210"),
        ("list", {"a": 1}),
    ],
)
def test_rejected_value_is_reported_but_not_logged(field, value):
    error = Package(WITH_PRODUCER).error("read_values", {field: value})
    assert (error.path, error.found) == (f"body.{field}", value)
    assert str(value) not in str(error)


def test_error_names_the_nested_path_and_the_fields_that_exist():
    error = Package(WITH_PRODUCER).error("read_values", {"lines": {"data": [{"price": 1}, {"cost": 2}]}})
    assert str(error) == "body.lines.data.1.price is missing (found only cost)"


def test_path_with_a_list_index():
    package = Package(TYPES)
    for lines, expected in (([{"price": 3}], 3), ([], None)):
        assert package.decoding.read_values(package.delivery({"lines": {"data": lines}})).first == expected


def test_without_a_producer_only_a_decimal_is_limited_to_its_size():
    package = Package(TYPES)
    assert read(package, "small", 2**70) == 2**70
    assert read(package, "more", "[0.1]") == [0.1]
    assert package.error("read_values", {"money": "19.999"}).path == "money"


def test_misspelled_optional_field_warns_once(caplog):
    package = Package(TYPES)
    for _ in range(2):
        assert package.decoding.read_values(package.delivery({"couponCode": "A"})).coupon_code is None
    assert caplog.text.count("coupon_code is missing, but the message has couponCode") == 1


OPTIONS = KAFKA + """
key: {message_id: string(50)}
messages:
  Line: {price: decimal, rate: "float?"}
  Order: {lines: [Line], at: datetime(ms), customer: {type: string, from: key.id}}
consumers:
  ledger: {handles: Order, fingerprint: all, result: Order}
  search: {handles: Order, ignore_older: {entity: customer, version: at, carries: state}}
  report: {handles: Order, fingerprint: all, batch: each}
dead_letters: true
"""


def order(package, message_id, price="1.5", at=2000):
    return package.delivery({"lines": [{"price": price}], "at": at}, {"message_id": message_id}, key=b'{"id": "c"}')


def test_nested_fields_in_fingerprints_and_results(tmp_path, monkeypatch):
    package = Package(OPTIONS)
    monkeypatch.setattr(f"{package.name}.handlers.ledger.handle", lambda _session, message: message)
    key = package.key.MessageKey(message_id="a")
    orders = [
        package.decoding.read_order(order(package, "a", price)) for price in ("1.5", "1.50", "1.500000000000000001")
    ]
    with package.sessions(tmp_path) as sessions:
        _, same = [package.consumers.consume_ledger(sessions, key, message) for message in orders[:2]]
        with pytest.raises(package.consumers.Unfinished, match="MISMATCH"):
            package.consumers.consume_ledger(sessions, key, orders[2])
    assert (same.outcome.name, same.result) == ("DUPLICATE", orders[0])


def test_ignore_older_with_unix_time_and_record_key(tmp_path, monkeypatch):
    package = Package(OPTIONS)
    applied = []
    monkeypatch.setattr(
        f"{package.name}.handlers.search.handle", lambda _session, message: applied.append(message.at.second)
    )
    with package.sessions(tmp_path) as sessions:
        for at in (2000, 1000, 3000):
            package.handle(sessions, "search", order(package, str(at), at=at))
    assert applied == [2, 3]


def test_failed_message_of_a_batch_is_replayed_with_the_same_fields(tmp_path, monkeypatch):
    package = Package(OPTIONS)
    deliveries = [order(package, price, price) for price in ("1", "2.000000000000000001")]
    first, second = map(package.decoding.read_order, deliveries)
    rejected = [second]
    applied = []

    def handle(_session, message):
        if message in rejected:
            raise package.runtime.PermanentFailure("not yet")
        applied.append(message)

    monkeypatch.setattr(f"{package.name}.handlers.report.handle", handle)
    with package.sessions(tmp_path) as sessions:
        list(package.deliveries.handle_all(sessions, "report", deliveries))
    assert applied[-1] == first

    applied.clear()
    rejected.clear()
    monkeypatch.setenv("DATABASE_URL", f"sqlite:///{tmp_path}/inbox.db")
    monkeypatch.setattr("sys.argv", ["orders", "dead-letters", "replay", "1"])
    assert package.__main__.main() == 0
    assert applied == [second]


def test_each_way_to_read_a_field_has_its_own_version_and_survives_the_lock_file(tmp_path):
    forms = ["datetime(s)", "datetime(ms)", {"type": "datetime(s)", "from": "b"}, "One", "Two", ["One"], "Own"]
    versions = set()
    for form in forms:
        messages = {"All": {"a": form}, "One": {"x": "int"}, "Two": {"y": "int"}, "Own": "shop:Own"}
        inbox = load(tmp_path, messages=messages)
        assert from_normal_form(normal_form(inbox)) == inbox
        versions.add(inbox.messages[0].version)
    assert len(versions) == len(forms)


@pytest.mark.parametrize(
    ("message", "options", "code"),
    [
        ({"a": "Unknown"}, {}, "E207"),
        ({"a": ["int", "text"]}, {}, "E207"),
        ({"a": ["money"]}, {}, "E207"),
        ({"a": {"type": "int", "form": "b"}}, {}, "E201"),
        ({"Own": "Own"}, {}, "E302"),
        ({"a": {"type": "int", "from": "a..b"}}, {}, "E381"),
        ({"a": {"type": "int", "from": "key.a"}}, {}, "E381"),
        ("shop.Paid", {}, "E209"),
        ("shop.class:Paid", {}, "E209"),
        ({"a": ["Own"]}, {"fingerprint": "all"}, "E382"),
        ({"a": "Own"}, {"result": "Paid"}, "E382"),
        ("shop:Paid", {"ignore_older": {"entity": "a", "version": "b", "carries": "state"}}, "E382"),
    ],
)
def test_rejected_spec(tmp_path, message, options, code):
    consumers = {"ledger": {"handles": "Paid", **options}}
    assert codes(tmp_path, messages={"Paid": message, "Own": "shop:Own"}, consumers=consumers) == [code]
