"""A placeholder for a missing id cannot be a key, so no way of delivering a message can claim it."""

import pytest

from tests.support.generated import generated

NIL = "00000000-0000-0000-0000-000000000000"
WORDS = ["None", "null", "undefined", "[object Object]", NIL, NIL.replace("-", "")]
BLANKS = [" ", "\t\r\n"]
SIMILAR = ["none", "None1", "order-None", "nullable", "0", NIL[:-1] + "1", " a"]


@pytest.fixture(params=["none", "copy"])
def key_class(request):
    spec = f"inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nruntime: {request.param}\n"
    return lambda key: generated(f"{spec}key: {key}").MessageKey


@pytest.mark.parametrize("kind", ["string(50)", "ascii(50)", "digest"])
def test_text(key_class, kind):
    key = key_class(f"{{event_id: {kind}}}")
    for text in WORDS + BLANKS:
        with pytest.raises(ValueError, match=r"event_id is '.*', a placeholder"):
            key(event_id=text)
    assert [key(event_id=text).event_id for text in SIMILAR] == SIMILAR


def test_bytes(key_class):
    key = key_class("{event_id: bytes(50)}")
    for value in (*map(str.encode, WORDS), bytes(16)):
        with pytest.raises(ValueError, match="a placeholder"):
            key(event_id=value)
    counters = [b" ", b"\n", bytes(8)]
    assert [key(event_id=value).event_id for value in counters] == counters


def test_one_of_several_columns_can_have_such_a_value(key_class):
    key = key_class("{payment: string(50), status: string(50)}")
    for text in WORDS + BLANKS:
        assert key(payment="p1", status=text).columns() == {"payment": "p1", "status": text}


def test_extra_column_is_not_part_of_the_key(key_class):
    key = key_class("{event_id: string(50)}\nextra_columns: {kind: string(50)}")
    assert key(event_id="a", kind="None").columns() == {"event_id": "a"}
    with pytest.raises(ValueError, match="a placeholder"):
        key(event_id="None", kind="a")


def test_only_an_empty_id_falls_back_to_the_records_position():
    spec = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nkey: {event_id: string(300)}\n"
    package = generated(spec + "fallback: kafka\nbroker: {kind: kafka}")
    position = package.KafkaCoordinates(topic="t", partition=0, offset=5)
    assert package.MessageKey(event_id="", coordinates=position).columns()["event_id"].endswith("/t/0/5")
    with pytest.raises(ValueError, match="a placeholder"):
        package.MessageKey(event_id="None", coordinates=position)
