"""The bodies and ids in FastStream's envelopes, and the upgrade of markers whose ids release 0.22 shortened."""

import asyncio
import json
import random
from importlib import import_module
from unittest.mock import patch

import pytest
from faststream.redis import BinaryMessageFormatV1
from faststream.redis.parser.binary import BinaryWriter
from sqlalchemy import text

from inboxgen.runtime.brokers.redis.faststream_envelope import unwrap
from tests.brokers.transport.blocking import async_url
from tests.brokers.transport.conftest import Service
from tests.brokers.transport.redis import QUICK, SPEC, place
from tests.brokers.transport.scenarios import end
from tests.brokers.transport.work import package
from tests.support.command_line import caller
from tests.support.databases import database
from tests.support.generated import Change, package_sources
from tests.support.releases import recorded, released_path


def envelope(body, headers):
    return asyncio.run(BinaryMessageFormatV1.encode(message=body, reply_to="", headers=headers, correlation_id="c"))


def old_envelope(body, headers):
    """Encode as FastStream did before 0.7.9, which gave the length of a `str` in characters."""

    def write_string(writer, string):
        writer.write_short(len(string))
        writer.write(string.encode() if isinstance(string, str) else string)

    with patch.object(BinaryWriter, "write_string", write_string):
        return envelope(body, headers)


def send(stream, message_id, encode=old_envelope, **content):
    stream.client.xadd(stream.name, {"__data__": encode({"id": message_id, **content}, {"message_id": message_id})})


@pytest.mark.parametrize(
    "body",
    [
        b'{"cents": 5, "data": "gift"}',
        b'{"data": "{\\"cents\\": 9000}"}',
        b'{"cents": 6, "data": "{}", "headers": {}}',
        b'{"data": "{}", "headers": []}',
        b'{"data": {}, "headers": {}}',
        b"\xff",
        b"",
        b"[" * 100_000,
    ],
    ids=lambda body: ascii(body[:30]),
)
def test_anything_but_an_envelope_is_the_body(body):
    assert unwrap(body) == (body, {})


def test_json_envelope_of_faststream_0_5():
    assert unwrap(b'{"data": "{}", "headers": {"message_id": "m"}}') == (b"{}", {"message_id": "m"})


@pytest.mark.parametrize("encode", [envelope, old_envelope])
@pytest.mark.parametrize("convert", [str, str.encode])
@pytest.mark.combine("convert", "encode")
def test_headers_are_read_whole(convert, encode):
    choices = random.Random(0)

    def word():
        return "".join(choices.choices("a1-\x00\x01ö€😀", k=choices.randrange(12)))

    for _ in range(200):
        headers = {f"{number}{word()}": word() for number in range(choices.randrange(4))}
        body, found = unwrap(encode(b"\x00body", {convert(name): convert(value) for name, value in headers.items()}))
        assert (body, found) == (b"\x00body", {"correlation_id": "c", **headers})


def test_damaged_envelope_is_not_guessed_at():
    whole = envelope(b"", {"message_id": "Köln"})
    mixed = old_envelope(b"", {"message_id": "Köln", "city": "Köln".encode()})
    for damaged in (mixed, *(whole[:size] for size in range(10, len(whole)))):
        with pytest.raises(ValueError, match="headers"):
            unwrap(damaged)


def test_worker_applies_each_id_and_the_whole_body(engine):
    ids = ["Köln-1001", "Köln-1002", "é", "plain"]
    with place() as stream:
        for message_id in ids:
            send(stream, message_id, old_envelope)
            send(stream, message_id, envelope)
        stream.send({"id": "m", "data": json.dumps({"id": "inner"})})
        service = Service(engine, stream)
        with service(package(*QUICK, spec=SPEC)):
            assert end(service) == (1, 0)
    assert [service.effects(name) for name in (*ids, "inner")] == [1, 1, 1, 1, 0]


def test_upgrade_from_0_22_applies_each_message_once(tmp_path, monkeypatch, capsys):
    """Follow the step that `regenerate` prints, on the rows that 0.22's reading of entries leaves."""
    spec = SPEC + "dead_letters: {max_failures: 1}\n"
    module = "brokers/redis/entries"
    released = released_path(recorded("0.22", f"runtime/{module}.py")).read_text(encoding="utf-8")
    released = released.replace("from ...text ", "from ...support.text ")
    old = package(
        *QUICK, Change(f"_core/{module}", package_sources(spec, ())[f"_core/{module}.py"], released), spec=spec
    )
    new = package(*QUICK, spec=spec)
    # The full id of the third is the shortened one of the first two. The last is cut inside a character.
    history = ["Köln-1001", "Köln-1002", "Köln-100", "plain", "Café"]
    waiting = ["Zürich-21", "Zürich-22"]
    ids = [*history, "Genève-7", *waiting]
    with place() as stream, database("sqlite", new, tmp_path, "wal") as engine:
        service = Service(engine, stream)

        def run(release, message_ids):
            for message_id in message_ids:
                send(stream, message_id)
            with service(release):
                end(service)

        def column(query):
            with engine.connect() as connection:
                return connection.scalars(text(query)).all()

        send(stream, "Genève-7", fails="once")
        run(old, history)
        assert column("SELECT count(*) FROM orders_dead_letters WHERE state = 'dead'") == [2]

        run(old, waiting)
        caller(monkeypatch, capsys)(old, async_url(engine.url), "dead-letters", "replay", "--all")
        applied = [message_id for message_id in ids if service.effects(message_id)]
        assert applied == ["Köln-1001", "Köln-100", "plain", "Genève-7", "Zürich-21"]
        markers = import_module(f"{new.__name__}.models").Marker.__table__
        with engine.begin() as connection:
            for full in sorted(applied, key=len, reverse=True):
                shortened = full.encode()[: len(full)].decode()
                rename = markers.update().where(markers.c.message_id == shortened, markers.c.consumer == "credit")
                assert connection.execute(rename.values(message_id=full)).rowcount == 1

        run(new, ids)
        assert {message_id: service.effects(message_id) for message_id in ids} == dict.fromkeys(ids, 1)
        assert column("SELECT message_key FROM orders_dead_letters") == [None]  # Café's, which is to be dropped
