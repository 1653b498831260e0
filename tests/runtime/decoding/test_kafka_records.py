"""Tombstones and record keys."""

import json
import sys
from datetime import UTC, datetime
from itertools import chain

import pytest
from sqlalchemy import create_engine

from inboxgen.runtime.decoding.delivery import Delivery
from inboxgen.runtime.decoding.envelope import Envelope
from inboxgen.runtime.decoding.errors import Undecodable
from inboxgen.runtime.decoding.field_types import as_bytes, as_datetime
from inboxgen.runtime.decoding.items import Format
from inboxgen.runtime.decoding.kafka_records import record_headers
from inboxgen.runtime.decoding.values import Value
from tests.runtime.decoding.support import KAFKA, Package
from tests.support.command_line import caller
from tests.support.generated import Change, package_sources

SPEC = KAFKA + """
key: {event_id: string(50)}
producer: {key: {event_id: header.id}, type: body.op}
decoder: own
dead_letters: {max_failures: 1}
messages:
  Saved: {id: {type: int, from: key.id}, at: "datetime?"}
  Deleted: {id: {type: int, from: key.id}}
consumers:
  handling: {handles: {u: Saved}, ignore: ["*"], tombstones: Deleted, batch: whole}
  ignoring: {handles: {"*": Saved}, tombstones: ignore, batch: whole}
"""
HANDLER = """
batches = []
failures = []

def handle_batch(session, batch):
    if failures:
        raise failures.pop()
    batches.append(list(batch))
"""
DECODE_KEY = """
def decode_key(key):
    if len(key) != 2:
        raise ValueError("not two bytes")
    return {"id": int.from_bytes(key)}

def decode("""
EACH = KAFKA + """
key: {event_id: string(50)}
producer: {each: body.events, key: {event_id: body.id}}
consumers: {ledger: {tombstones: ignore}}
"""
COMPACTED = KAFKA + """
key: kafka
messages: {Saved: {id: int}, Deleted: {id: {type: int, from: key.id}}, Plain: {id: {type: int, from: key}}}
consumers: {nested: {handles: Saved, tombstones: Deleted}, plain: {handles: Saved, tombstones: Plain}}
"""


@pytest.fixture
def package():
    sources = package_sources(SPEC)
    handlers = [
        Change(f"handlers/{name}", sources[f"handlers/{name}.py"], HANDLER) for name in ("handling", "ignoring")
    ]
    package = Package(SPEC, changes=(*handlers, Change("decoder", "\ndef decode(", DECODE_KEY)))
    for name in ("handling", "ignoring"):
        getattr(package, f"handlers.{name}").batches.clear()
    return package


def record(package, event_id, body, key=b"\xff\0"):
    sent = package.delivery(body, {"id": event_id}, key=key, group="0")
    return sent.with_headers({**sent.headers, **record_headers(sent.envelope)})


def test_batches_handle_or_ignore_tombstones(package, tmp_path):
    saved, deleted = package.messages.Saved(id=0xFF00, at=None), package.messages.Deleted(id=0xFF00)
    bodies = [("a", {"op": "u"}), ("b", None), ("b", None), ("c", {"op": "u"}), ("empty", b"")]
    records = [record(package, *pair) for pair in bodies]
    with package.sessions(tmp_path) as sessions:
        for consumer, expected in {"handling": [saved, deleted, saved], "ignoring": [saved, saved]}.items():
            decisions = list(package.deliveries.handle_all(sessions, consumer, records))
            assert {decision.action.name for decision in decisions} == {"ACKNOWLEDGE"}
            assert list(chain(*getattr(package, f"handlers.{consumer}").batches)) == expected
    with create_engine(f"sqlite:///{tmp_path}/inbox.db").connect() as connection:
        letters = connection.exec_driver_sql("SELECT message_key FROM orders_dead_letters").scalars()
        assert [json.loads(key) for key in letters] == [{"event_id": "empty"}] * 2


def test_failed_tombstone_is_replayed_as_a_tombstone(package, tmp_path, monkeypatch, capsys):
    handler = getattr(package, "handlers.handling")
    handler.failures.append(RuntimeError("not yet"))
    with package.sessions(tmp_path) as sessions:
        assert "not yet" in package.handle(sessions, "handling", record(package, "a", None))
    assert handler.batches == []
    url = f"sqlite:///{tmp_path}/inbox.db"
    result = caller(monkeypatch, capsys)(sys.modules[package.name], url, "dead-letters", "replay", "--all")
    assert (result.code, handler.batches) == (0, [[package.messages.Deleted(id=0xFF00)]])


def test_decode_command(package, tmp_path, monkeypatch, capsys):
    def decode(*arguments):
        flags = ("--json", "--header", "id=a", "--record-key", "ab")
        return caller(monkeypatch, capsys)(sys.modules[package.name], None, "decode", *flags, *arguments)

    handled, ignored = decode("--tombstone").data
    assert (handled["message"], handled["fields"], ignored["outcome"]) == ("Deleted", {"id": 0x6162}, "ignored")
    sample = tmp_path / "sample.json"
    sample.write_text('{"op": "u", "at": "2023-03-06 04:38:16 UTC"}')
    assert decode(str(sample)).data[0]["fields"]["at"] == "2023-03-06T04:38:16+00:00"
    assert [decode().code, decode(str(sample), "--tombstone").code] == [2, 2]


@pytest.fixture
def decode_tombstone(monkeypatch, capsys):
    module = sys.modules[Package(COMPACTED).name]
    return lambda *flags: caller(monkeypatch, capsys)(module, None, "decode", "--json", "--tombstone", *flags).data


@pytest.mark.parametrize(("flags", "offset"), [((), 0), (("--property", "offset=7"), 7), (("--header", "offset=8"), 8)])
def test_decode_supplies_a_position(decode_tombstone, flags, offset):
    nested, _ = decode_tombstone("--record-key", '{"id":1}', *flags)
    assert (nested["key"]["topic"], nested["key"]["offset"], nested["fields"]) == ("sample", offset, {"id": 1})


def test_plain_record_key(decode_tombstone):
    nested, plain = decode_tombstone("--record-key", "3")
    assert "no JSON object or list" in nested["error"]
    assert "use `from: key`" in nested["error"]
    assert plain["fields"] == {"id": 3}


def test_key_that_the_decoder_rejects(package):
    with pytest.raises(package.decoding.Undecodable, match="the key cannot be decoded: not two bytes"):
        package.decoding.route_handling(record(package, "a", None, key=b"abc"))


def test_ignored_tombstone_is_not_split_into_items(tmp_path):
    package = Package(EACH)
    with package.sessions(tmp_path) as sessions:
        assert package.handle(sessions, "ledger", record(package, "a", None)) == "ignored"
    with pytest.raises(package.decoding.Undecodable, match=r"body\.events is missing \(found a tombstone, which"):
        package.decoding.FORMAT.items_of(record(package, "a", None))


@pytest.mark.parametrize(
    ("body", "advice"), [(None, "`tombstones` in the spec"), (b"\x1f\x8b\x08", "`producer: {content: body}`")]
)
def test_spec_without_paths_names_the_missing_setting(body, advice):
    envelope = Envelope(body)
    with pytest.raises(Undecodable, match=advice):
        Format().item_of(Delivery.of(envelope, record_headers(envelope))).body()


@pytest.mark.parametrize(("sent", "expected"), [(b"YWJjZA==", b"abcd"), (b"\xff\0", b"\xff\0")])
def test_key_or_header_that_is_text_holds_base64(sent, expected):
    headers = {"bytes": sent, "text": "YWJjZA=="}
    item = Format(decode_key=list).item_of(Delivery.of(Envelope(b"", key=sent), headers))
    values = [Format().item_of(item.delivery).record_key(), item.record_key(), *map(item.header, headers)]
    assert [as_bytes(value) for value in values] == [expected, expected, expected, b"abcd"]


def test_timestamp_that_ends_in_utc():
    assert as_datetime(Value("2023-03-06 04:38:16.5 UTC", "at")) == datetime(2023, 3, 6, 4, 38, 16, 500_000, UTC)
    with pytest.raises(Undecodable):
        as_datetime(Value("2023-03-06 04:38:16 CET", "at"))
